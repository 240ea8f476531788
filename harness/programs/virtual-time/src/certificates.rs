//! Finds X.509 certificates in files, and reads when they are valid.
//!
//! Sources: RFC 5280, section 4.1; RFC 7468.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde::{Deserialize, Serialize};
use yasna::tags::TAG_UTCTIME;
use yasna::{ASN1Result, BERReader};

/// The beginning of a sequence in DER whose length takes two bytes.
const SEQUENCE: [u8; 2] = [0x30, 0x82];

/// The time in which a certificate is valid, in seconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Validity {
    /// Its first second.
    pub from: i64,
    /// Its last one.
    pub until: i64,
}

#[derive(Debug)]
pub struct Certificate {
    /// Its bytes.
    pub der: Vec<u8>,
    /// When it is valid.
    pub validity: Validity,
}

impl Certificate {
    /// Those in PEM, in DER, and in a key store that does not encrypt them.
    pub fn all_in(bytes: &[u8]) -> Vec<Self> {
        let text = String::from_utf8_lossy(bytes);
        let encoded = text.split("-----BEGIN CERTIFICATE-----").skip(1).filter_map(|rest| {
            let digits = String::from_iter(rest.split_once('-')?.0.split_whitespace());
            Self::parse(&BASE64_STANDARD.decode(digits).ok()?)
        });
        let binary =
            (0..bytes.len()).filter(|start| bytes[*start] == SEQUENCE[0]).filter_map(|start| {
                let length =
                    u16::from_be_bytes(*bytes[start..].strip_prefix(&SEQUENCE)?.first_chunk()?);
                Self::parse(bytes[start..].get(..4 + usize::from(length))?)
            });
        encoded.chain(binary).collect()
    }

    fn parse(der: &[u8]) -> Option<Self> {
        let [signed, _algorithm, _signature] = &elements(der)?[..] else { return None };
        let validity = elements(signed)?.iter().find_map(|field| {
            let times = yasna::parse_der(field, |reader| reader.collect_sequence_of(time)).ok()?;
            times.try_into().ok().map(|[from, until]: [i64; 2]| Validity { from, until })
        })?;
        Some(Self { der: der.into(), validity })
    }
}

fn elements(sequence: &[u8]) -> Option<Vec<Vec<u8>>> {
    yasna::parse_der(sequence, |reader| reader.collect_sequence_of(|one| one.read_der())).ok()
}

fn time(reader: BERReader<'_, '_>) -> ASN1Result<i64> {
    Ok(match reader.lookahead_tag()? == TAG_UTCTIME {
        true => reader.read_utctime()?.datetime().unix_timestamp(),
        false => reader.read_generalized_time()?.datetime().unix_timestamp(),
    })
}
