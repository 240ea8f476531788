//! The certificate authority of one run, which signs the certificates of providers. Its key is never written.

mod bundles;
mod key_store;
mod trust;

use std::error::Error;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
pub(crate) use trust::Trust;

/// The bytes in one line of PEM.
const LINE_BYTES: usize = 48;

/// Its certificates are valid from 1975 to 4096, and so at every date and under every fault of a clock.
pub(crate) struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    pub fn new() -> Self {
        let mut own = CertificateParams::default();
        own.distinguished_name.push(DnType::CommonName, "Wrack, for one run");
        own.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        own.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let issuer = KeyPair::generate().and_then(|key| CertifiedIssuer::self_signed(own, key));
        Self(issuer.expect("it needs only random numbers"))
    }

    /// Its own certificate. It can follow a line that has no end.
    fn pem(&self) -> String {
        let lines = self.0.der().chunks(LINE_BYTES).map(|line| BASE64_STANDARD.encode(line) + "\n");
        format!(
            "\n-----BEGIN CERTIFICATE-----\n{}-----END CERTIFICATE-----\n",
            String::from_iter(lines)
        )
    }

    /// The side of a server of HTTP/1 with these names and addresses.
    pub fn acceptor(
        &self,
        names: Vec<String>,
    ) -> Result<TlsAcceptor, Box<dyn Error + Send + Sync>> {
        let (mut server, key) = (CertificateParams::new(names)?, KeyPair::generate()?);
        server.distinguished_name.push(DnType::CommonName, "A provider of Wrack");
        server.is_ca = IsCa::ExplicitNoCa;
        server.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        server.use_authority_key_identifier_extension = true;
        let chain = vec![server.signed_by(&key, &self.0)?.der().clone()];
        #[expect(deprecated, reason = "the other implementation takes minutes to build")]
        let algorithms = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
        let mut config = ServerConfig::builder_with_provider(algorithms)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::Pkcs8(key.serialize_der().into()))?;
        config.alpn_protocols = vec![b"http/1.1".into(), b"http/1.0".into()];
        Ok(Arc::new(config).into())
    }
}
