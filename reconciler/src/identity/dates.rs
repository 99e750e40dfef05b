//! Finds out when a certificate was issued and when it ends.
//!
//! Certificates begin at least a day early, because clocks differ. So the time of issue is in the serial number.

use jiff::Timestamp;
use rustls::pki_types::CertificateDer;
use x509_cert::Certificate;
use x509_cert::der::Decode as _;

use super::random::random;

/// The first bytes of the serial numbers that hold a time. The milliseconds since 1970 follow in six bytes, then eight random bytes.
const MARK: [u8; 2] = *b"QN";

/// Returns a new serial number that holds a time of issue.
pub(super) fn serial(issued: Timestamp) -> anyhow::Result<Vec<u8>> {
    let millis = issued.as_millisecond().to_be_bytes();
    Ok([&MARK, &millis[2..], &random()?[..8]].concat())
}

/// Returns when a certificate was issued, or the beginning of its validity if it does not say so.
pub(crate) fn issued(certificate: &CertificateDer<'_>) -> Option<Timestamp> {
    let certificate = Certificate::from_der(certificate).ok()?.tbs_certificate;
    let serial = certificate.serial_number.as_bytes();
    match serial.strip_prefix(&MARK).and_then(|rest| rest.first_chunk::<6>()) {
        Some([a, b, c, d, e, f]) if serial.len() == 16 => {
            Timestamp::from_millisecond(i64::from_be_bytes([0, 0, *a, *b, *c, *d, *e, *f])).ok()
        }
        _ => timestamp(&certificate.validity.not_before),
    }
}

/// Returns when the validity of a certificate begins.
pub(super) fn begin(certificate: &CertificateDer<'_>) -> Option<Timestamp> {
    timestamp(&Certificate::from_der(certificate).ok()?.tbs_certificate.validity.not_before)
}

/// Returns when a certificate ends.
pub(crate) fn end(certificate: &CertificateDer<'_>) -> Option<Timestamp> {
    timestamp(&Certificate::from_der(certificate).ok()?.tbs_certificate.validity.not_after)
}

fn timestamp(time: &x509_cert::time::Time) -> Option<Timestamp> {
    Timestamp::from_second(i64::try_from(time.to_unix_duration().as_secs()).ok()?).ok()
}
