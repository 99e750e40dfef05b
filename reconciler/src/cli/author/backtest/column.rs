//! Reads from the header of a column what it is for, and its unit.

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

/// Currencies with their signs.
const CURRENCIES: [(&str, Option<char>); 12] = [
    ("AUD", None),
    ("CAD", None),
    ("CHF", None),
    ("CZK", None),
    ("DKK", None),
    ("JPY", None),
    ("NOK", None),
    ("PLN", None),
    ("SEK", None),
    ("EUR", Some('€')),
    ("GBP", Some('£')),
    ("USD", Some('$')),
];

const GRAMS_PER_POUND: f64 = 453.592_37;

/// The energy that a price of electricity is for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Per {
    #[default]
    Mwh,
    Kwh,
}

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

/// Returns the currency that a text names by its code or sign.
pub(super) fn currency(text: &str) -> Option<String> {
    let has_word = |code: &str| {
        text.split(|c: char| !c.is_alphanumeric() && c != '-').any(|word| word.eq_ignore_ascii_case(code))
    };
    let named =
        CURRENCIES.iter().find(|(code, sign)| has_word(code) || sign.is_some_and(|sign| text.contains(sign)));
    named.map(|(code, _)| (*code).to_owned())
}

/// Returns the unit of a column for people, and the factor that gives the unit of the rate.
pub(super) fn unit(header: &str, rate: Varying, currency: Option<&str>, per: Per) -> (String, f64) {
    let header = header.to_lowercase().replace('₂', "2");
    let has = |start: &str| header.split(|c: char| !c.is_alphanumeric()).any(|word| word.starts_with(start));
    let money =
        |per: &str| currency.map_or_else(|| format!("per {per}"), |currency| format!("{currency}/{per}"));
    let (has_kwh, has_mwh) = (header.contains("kwh"), header.contains("mwh"));
    let is_cent = ["ct", "cent", "cents", "c", "p", "øre", "öre"]
        .iter()
        .any(|cent| header.split(|c: char| !c.is_alphanumeric()).any(|word| word == *cent));
    let is_tonne = has("tco2") || has("ton") || header.contains("t/mwh") || header.contains("t co2");
    match rate {
        Varying::Price => (money("h"), 1.0),
        Varying::Electricity if has_kwh && is_cent => (format!("hundredths, {}", money("kWh")), 0.01),
        Varying::Electricity if has_kwh || (!has_mwh && per == Per::Kwh) => (money("kWh"), 1.0),
        Varying::Electricity => (money("MWh"), 0.001),
        Varying::GridIntensity if has_mwh && has("lb") => ("lb/MWh".into(), GRAMS_PER_POUND / 1000.0),
        Varying::GridIntensity if has_mwh && is_tonne && !has("kg") => ("t/MWh".into(), 1000.0),
        Varying::GridIntensity if has_kwh && has("kg") => ("kg/kWh".into(), 1000.0),
        Varying::GridIntensity => ("gCO2e/kWh".into(), 1.0),
    }
}
