//! The files of the page, as they are written in `page/`.

use axum::body::Bytes;

/// The file that all views begin with.
pub(super) const PAGE: &str = "index.html";

macro_rules! files {
    ($($name:literal),* $(,)?) => {
        /// Each file with its name. A file that is missing here does not reach the browser.
        const FILES: &[(&str, &[u8])] = &[$(($name, include_bytes!(concat!("page/", $name)))),*];
    };
}

files! {
    "amounts.js",
    "applications.js",
    "ask.js",
    "chart.js",
    "cluster.js",
    "cost.js",
    "dialogs.js",
    "fleet.js",
    "format.js",
    "graph.js",
    "icon.svg",
    "index.html",
    "keys.js",
    "lanes.js",
    "main.js",
    "map.js",
    "moment.js",
    "moves.js",
    "needs.js",
    "now.js",
    "page.js",
    "parts.js",
    "rates.js",
    "route.js",
    "savings.js",
    "states.js",
    "stream.js",
    "style.css",
    "table.js",
    "timeline.js",
    "trust.js",
    "vendor.js",
    "verdict.js",
    "views.css",
    "views.js",
    "what-if.js",
    "why.js",
}

/// Returns the content type and the bytes of a file.
pub(super) fn read(name: &str) -> Option<(&'static str, Bytes)> {
    let (known, bytes) = FILES.iter().find(|(known, _)| *known == name)?;
    let kind = match known.rsplit_once('.')?.1 {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        _ => return None,
    };
    Some((kind, Bytes::from_static(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_page_is_served() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/console/page");
        for entry in std::fs::read_dir(folder).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            // Only the type checker reads these.
            if !name.ends_with(".d.ts") {
                assert!(read(&name).is_some(), "{name} is missing in this module");
            }
        }
        assert_eq!(read("../assets.rs"), None);
    }
}
