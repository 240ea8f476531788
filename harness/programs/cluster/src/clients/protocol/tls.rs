//! TLS below HTTP.

use std::sync::{Arc, LazyLock};

use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{
    ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};

use super::{ErrorCategory, RequestError};

/// The code of a server whose certificate is not trusted.
const UNTRUSTED: &str = "certificate";

type Certificates = Vec<CertificateDer<'static>>;

/// Trusts the certificates of a PEM file, or else those of this machine.
pub(super) async fn connect(
    stream: TcpStream,
    host: &str,
    file: Option<&str>,
) -> Result<TlsStream<TcpStream>, RequestError> {
    let untrusted =
        |why: String| RequestError::Code(UNTRUSTED.into(), why, ErrorCategory::Unexplained);
    let config =
        config(file).map_err(|why| untrusted(format!("{}: {why}", file.unwrap_or(host))))?;
    let name =
        ServerName::try_from(host.to_owned()).map_err(|error| untrusted(error.to_string()))?;
    TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| {
        match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(Error::InvalidCertificate(_)) => untrusted(error.to_string()),
            _ => RequestError::NotSent(error.to_string()),
        }
    })
}

fn config(file: Option<&str>) -> Result<ClientConfig, Box<dyn std::error::Error>> {
    static OF_MACHINE: LazyLock<Certificates> =
        LazyLock::new(|| rustls_native_certs::load_native_certs().certs);
    let named: Certificates = match file {
        Some(path) => CertificateDer::pem_file_iter(path)?.collect::<Result<_, _>>()?,
        None => Vec::new(),
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(if file.is_some() { &named } else { &*OF_MACHINE }.clone());
    #[expect(
        deprecated,
        reason = "the provider with post-quantum algorithms takes minutes to build"
    )]
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let usual =
        WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone()).build()?;
    let builder =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    let verifier = Arc::new(Verifier { named, usual });
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

/// Verifies as usual, but a server may also present one of the named certificates itself. A certificate for tests is
/// usually signed by itself, and does not know the addresses that Wrack gives to members.
#[derive(Debug)]
struct Verifier {
    named: Certificates,
    usual: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        status: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.named.contains(own) {
            true => Ok(ServerCertVerified::assertion()),
            false => self.usual.verify_server_cert(own, chain, name, status, now),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.usual.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.usual.supported_verify_schemes()
    }
}
