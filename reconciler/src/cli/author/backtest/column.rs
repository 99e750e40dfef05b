//! Reads from the header of a column what it is for.

use qonnect_schema::documents::series::Varying;

/// The headers of columns that say which zone a row is for, the best first.
const ZONE_HEADERS: [&str; 11] = [
    "cluster",
    "zoneid",
    "zonekey",
    "zone",
    "biddingzone",
    "mapcode",
    "area",
    "region",
    "countrycode",
    "country",
    "location",
];

/// Bidding zones, with their names in the German and the English exports of SMARD.
const ZONES: [[&str; 3]; 15] = [
    ["DE-LU", "Deutschland/Luxemburg", "Germany/Luxembourg"],
    ["AT", "Österreich", "Austria"],
    ["BE", "Belgien", "Belgium"],
    ["CH", "Schweiz", "Switzerland"],
    ["CZ", "Tschechien", "Czech Republic"],
    ["DK1", "Dänemark 1", "Denmark 1"],
    ["DK2", "Dänemark 2", "Denmark 2"],
    ["FR", "Frankreich", "France"],
    ["HU", "Ungarn", "Hungary"],
    ["IT-North", "Italien (Nord)", "Northern Italy"],
    ["NL", "Niederlande", "Netherlands"],
    ["NO2", "Norwegen 2", "Norway 2"],
    ["PL", "Polen", "Poland"],
    ["SE4", "Schweden 4", "Sweden 4"],
    ["SI", "Slowenien", "Slovenia"],
];

/// Returns the column that names the zone of each row, if the file has one.
pub(super) fn of_zones(header: &[String]) -> Option<usize> {
    let plain = |name: &String| name.to_lowercase().replace([' ', '_', '-'], "");
    ZONE_HEADERS.iter().find_map(|wanted| header.iter().position(|name| plain(name) == *wanted))
}

/// Returns the names that a header or the cell of a zone may stand for: without the unit, in brackets, and as a code.
pub(super) fn names(text: &str) -> Vec<String> {
    let text = text.strip_prefix("BZN|").unwrap_or(text);
    let before = |signs: &[char]| text.split(signs).next().unwrap_or(text).trim();
    let code =
        ZONES.iter().find(|names| names.contains(&before(&['['])) || names.contains(&before(&['[', '('])));
    let mut names: Vec<&str> = code.map(|names| names[0]).into_iter().collect();
    names.extend([before(&['[', '(']), text]);
    names.extend(text.split_once('(').and_then(|(_, rest)| rest.split(')').next()));
    names.extend(text.split_once(' ').filter(|(_, unit)| unit.contains('/')).map(|(name, _)| name));
    names.into_iter().filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

/// Returns whether a header says that its column has the values of a rate.
pub(super) fn has_values(header: &str, rate: Varying) -> bool {
    let words: &[&str] = match rate {
        Varying::GridIntensity => &["intensity", "intensität", "carbon", "co2", "co₂", "value"],
        Varying::Electricity | Varying::Price => &["price", "preis", "value"],
    };
    let header = header.to_lowercase();
    words.iter().any(|word| header.contains(word)) && !header.contains("percent") && !header.contains('%')
}

/// Returns whether a column has the kind of values that feeds deliver, where an export has several kinds.
pub(super) fn is_usual(header: &str) -> bool {
    let header = header.to_lowercase();
    ["lca", "life cycle", "lifecycle", "day-ahead"].iter().any(|word| header.contains(word))
}
