//! Compresses JSON once for all readers.
//!
//! A response is one gzip file. Its lines are compressed apart from each other, so that all responses can send the same bytes.
//! A compressing middleware such as that of tower-http would repeat the work for each reader, in the threads that answer agents.

use std::sync::Arc;

use axum::body::Bytes;
use axum::http::HeaderMap;
use axum::http::header::ACCEPT_ENCODING;
use flate2::{Compress, Compression, Crc, FlushCompress};

/// The beginning of a gzip file without a name and a time.
const HEAD: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];

/// The last block of a gzip file, which is empty.
const LAST_BLOCK: [u8; 2] = [3, 0];

/// Shorter texts are compressed in steps of this size.
const STEP: usize = 1 << 10;

/// A part of a text, compressed if its reader accepts that.
#[derive(Debug, Clone)]
pub(super) enum Piece {
    Plain(Bytes),
    Gzip {
        bytes: Bytes,
        /// The checksum and the length of the text. A gzip file ends with both.
        sum: Arc<Crc>,
    },
}

impl Piece {
    pub(super) fn new(text: &[u8], gzip: bool) -> Self {
        if !gzip {
            return Self::Plain(Bytes::copy_from_slice(text));
        }
        let mut sum = Crc::new();
        sum.update(text);
        Self::Gzip { bytes: compressed(text).into(), sum: Arc::new(sum) }
    }

    pub(super) fn bytes(&self) -> &Bytes {
        match self {
            Self::Plain(bytes) | Self::Gzip { bytes, .. } => bytes,
        }
    }
}

/// Returns the beginning of a response.
pub(super) fn head(gzip: bool) -> &'static [u8] {
    if gzip { &HEAD } else { &[] }
}

/// Returns the end of a response with these pieces. A response that goes on for ever has none.
pub(super) fn end(pieces: &[Piece]) -> Vec<u8> {
    let mut all = Crc::new();
    for piece in pieces {
        match piece {
            Piece::Plain(_) => return Vec::new(),
            Piece::Gzip { sum, .. } => all.combine(sum),
        }
    }
    [&LAST_BLOCK[..], &all.sum().to_le_bytes(), &all.amount().to_le_bytes()].concat()
}

/// Returns whether a reader understands gzip.
pub(super) fn is_accepted(headers: &HeaderMap) -> bool {
    let values = headers.get_all(ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    let mut codings = values.flat_map(|value| value.split(','));
    codings.any(|coding| {
        let (name, quality) = coding.split_once(';').unwrap_or((coding, ""));
        name.trim().eq_ignore_ascii_case("gzip")
            && !matches!(quality.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

/// Compresses a text in whole bytes, and without a last block. So other texts can follow.
fn compressed(text: &[u8]) -> Vec<u8> {
    let mut compress = Compress::new(Compression::fast(), false);
    let mut bytes = Vec::with_capacity(text.len() / 4 + STEP);
    loop {
        let done = usize::try_from(compress.total_in()).unwrap_or(usize::MAX);
        let rest = text.get(done..).unwrap_or_default();
        // It fails only if an earlier call has ended the stream.
        compress.compress_vec(rest, &mut bytes, FlushCompress::Sync).expect("the stream goes on");
        // Space that is left means that everything was written.
        if bytes.len() < bytes.capacity() {
            return bytes;
        }
        bytes.reserve(bytes.len().max(STEP));
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::read::GzDecoder;

    use super::*;

    #[test]
    fn pieces_that_were_compressed_apart_are_one_text() {
        let long: String = (0..100_000).map(|number| format!("{number},")).collect();
        let texts = ["{\"index\":1", "", &long, "x"];
        let pieces = texts.map(|text| Piece::new(text.as_bytes(), true));
        let mut file = head(true).to_vec();
        pieces.iter().for_each(|piece| file.extend_from_slice(piece.bytes()));
        assert!(file.len() < long.len() / 2);

        // Whoever follows gets each piece at once.
        let mut so_far = vec![0; texts.concat().len()];
        GzDecoder::new(&*file).read_exact(&mut so_far).unwrap();
        assert_eq!(so_far, texts.concat().as_bytes());

        file.extend(end(&pieces));
        let mut whole = String::new();
        GzDecoder::new(&*file).read_to_string(&mut whole).unwrap();
        assert_eq!(whole, texts.concat());
    }

    #[test]
    fn only_readers_that_accept_gzip_get_it() {
        let accepts =
            |value: &str| is_accepted(&HeaderMap::from_iter([(ACCEPT_ENCODING, value.parse().unwrap())]));
        assert!(accepts("gzip") && accepts("br, GZIP;q=0.5"));
        assert!(!accepts("br") && !accepts("gzip;q=0") && !is_accepted(&HeaderMap::new()));
    }
}
