//! Reads the unit and the currency that a header or a title states.

use std::collections::BTreeSet;

use qonnect_schema::documents::series::Varying;

/// Currencies with their other spellings, in lower case.
const CURRENCIES: [(&str, &[&str]); 20] = [
    ("AUD", &["a$", "au$"]),
    ("BGN", &[]),
    ("BRL", &["r$"]),
    ("CAD", &["c$", "ca$"]),
    ("CHF", &["rp", "rappen"]),
    ("CNY", &[]),
    ("CZK", &["kč"]),
    ("DKK", &[]),
    ("EUR", &["€", "euro", "euros", "eurocent", "eur-cent", "euro-cent", "ceur"]),
    ("GBP", &["£", "pence"]),
    ("HUF", &[]),
    ("INR", &["₹"]),
    ("JPY", &[]),
    ("NOK", &[]),
    ("NZD", &["nz$"]),
    ("PLN", &["zł", "zl", "złoty", "zloty"]),
    ("RON", &[]),
    ("SEK", &[]),
    ("SGD", &["s$"]),
    ("USD", &["us$"]),
];

/// The currencies for which `$` is usual. It means the first, unless `--currency` names another of them.
const DOLLARS: [&str; 7] = ["USD", "AUD", "CAD", "HKD", "MXN", "NZD", "SGD"];

/// Words that several currencies share.
const SHARED: [&str; 4] = ["öre", "øre", "kronor", "kroner"];

/// Hundredths of a currency. The short ones count only before the unit, because they may be names.
const HUNDREDTHS: [&str; 12] =
    ["c", "¢", "ct", "gr", "p", "rp", "cent", "cents", "pence", "rappen", "öre", "øre"];

/// Words before a unit that name no currency.
const NEUTRAL: [&str; 12] =
    ["c", "¢", "ct", "cent", "cents", "cost", "currency", "node", "preis", "price", "prices", "value"];

const GRAMS_PER_POUND: f64 = 453.592_37;

/// The energy that a price of electricity is for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Per {
    #[default]
    Mwh,
    Kwh,
}

/// What one text says.
#[derive(Debug, Default)]
pub(super) struct Stated {
    /// `None` also if it names both.
    per: Option<Per>,
    is_hundredths: bool,
    /// Codes, `$`, and words that are not understood.
    currencies: BTreeSet<String>,
    /// The unit of a carbon intensity, and its factor.
    intensity: Option<(&'static str, f64)>,
}

#[derive(Debug)]
pub(super) struct Unit {
    /// For people.
    pub(super) name: String,
    /// Gives the unit of the rate.
    pub(super) factor: f64,
    /// The file does not state it.
    pub(super) is_assumed: bool,
}

impl Stated {
    pub(super) fn new(text: &str) -> Self {
        let text = text.to_lowercase().replace('₂', "2").replace('.', "").replace(" / ", "/");
        let words = text.split(|c: char| !c.is_alphanumeric() && c != '-' && !is_sign(c));
        let words: Vec<&str> = words.filter(|word| !matches!(*word, "" | "per" | "pro" | "je")).collect();
        let per = match (text.contains("kwh"), text.contains("mwh")) {
            (true, false) => Some(Per::Kwh),
            (false, true) => Some(Per::Mwh),
            _ => None,
        };
        let mut currencies: BTreeSet<String> = words.iter().filter_map(|word| currency(word)).collect();
        // The first word is the name of the column.
        let mut is_hundredths = words.iter().skip(1).any(|word| {
            (word.len() > 2 && HUNDREDTHS.contains(word)) || (*word == "ct" && per == Some(Per::Kwh))
        });
        let before_unit =
            words.windows(2).position(|pair| matches!(pair[1], "kwh" | "mwh" | "h" | "hr" | "hour"));
        if let Some(at) = before_unit {
            let word = words[at];
            let forms = [format!("{word}/"), format!("({word} "), format!("[{word} ")];
            let is_money = forms.iter().any(|form| text.contains(form.as_str()));
            let plain =
                ["euro", "eur", "€", "-"].iter().fold(word.to_owned(), |rest, part| rest.replace(*part, ""));
            // As in `price_p_kwh`. There `gr` is Greece.
            let may_be_money = is_money || (at > 0 && per == Some(Per::Kwh) && word != "gr");
            is_hundredths |= may_be_money && HUNDREDTHS.contains(&plain.as_str());
            if may_be_money && word == "p" {
                currencies.insert("GBP".to_owned());
            } else if is_money && currencies.is_empty() && !NEUTRAL.contains(&word) {
                currencies.insert(word.to_owned());
            }
        }
        // In `SEK öre` and `CAD $`, the code says it.
        if currencies.iter().any(|name| is_code(name)) {
            currencies.retain(|name| is_code(name));
        }
        let has =
            |start: &str| text.split(|c: char| !c.is_alphanumeric()).any(|word| word.starts_with(start));
        let is_tonne = has("tco2") || has("ton") || text.contains("t/mwh") || text.contains("t co2");
        let intensity = per.map(|per| match per {
            Per::Mwh if has("lb") => ("lb/MWh", GRAMS_PER_POUND / 1000.0),
            Per::Mwh if is_tonne && !has("kg") => ("t/MWh", 1000.0),
            Per::Kwh if has("kg") => ("kg/kWh", 1000.0),
            Per::Mwh | Per::Kwh => ("gCO2e/kWh", 1.0),
        });
        Self { per, is_hundredths, currencies, intensity }
    }

    /// Returns the currency of a column, or else of the title. `given` is that of `--currency`, in upper case.
    pub(super) fn currency(&self, title: &Self, given: Option<&str>) -> anyhow::Result<Option<String>> {
        let named = if self.currencies.is_empty() { &title.currencies } else { &self.currencies };
        let named: Vec<&str> = named.iter().map(String::as_str).collect();
        let code = match named[..] {
            [] => given,
            ["$"] => Some(given.filter(|code| DOLLARS.contains(code)).unwrap_or(DOLLARS[0])),
            [code] if is_code(code) => Some(code),
            _ if given.is_some() => given,
            _ => anyhow::bail!(
                "`{}` does not say which currency it is; give its code, such as `--currency SEK`",
                named.join(", ")
            ),
        };
        Ok(code.map(str::to_owned))
    }

    /// Returns the unit of a column, or else of the title. `per` counts if neither has one.
    pub(super) fn unit(&self, title: &Self, rate: Varying, currency: Option<&str>, per: Per) -> Unit {
        let stated = if self.per.is_some() { self } else { title };
        let money = |per: &str, factor: f64| {
            let name = currency.map_or_else(|| format!("per {per}"), |currency| format!("{currency}/{per}"));
            if self.is_hundredths || stated.is_hundredths {
                (format!("hundredths, {name}"), factor * 0.01)
            } else {
                (name, factor)
            }
        };
        let (name, factor) = match (rate, stated.per.unwrap_or(per)) {
            (Varying::Price, _) => money("h", 1.0),
            (Varying::Electricity, Per::Kwh) => money("kWh", 1.0),
            (Varying::Electricity, Per::Mwh) => money("MWh", 0.001),
            (Varying::GridIntensity, _) => {
                let (name, factor) = stated.intensity.unwrap_or(("gCO2e/kWh", 1.0));
                (name.to_owned(), factor)
            }
        };
        Unit { name, factor, is_assumed: stated.per.is_none() }
    }
}

pub(super) fn is_sign(c: char) -> bool {
    matches!(c, '$' | '¢' | '£' | '¥' | '\u{20a0}'..='\u{20c0}')
}

fn is_code(name: &str) -> bool {
    CURRENCIES.iter().any(|(code, _)| *code == name)
}

/// Returns the code of the currency that a word names, or the word if it names one but does not say which.
fn currency(word: &str) -> Option<String> {
    let is_named = |other: &&str| word == *other || (matches!(*other, "€" | "£") && word.contains(*other));
    let known = CURRENCIES
        .iter()
        .find(|(code, others)| word.eq_ignore_ascii_case(code) || others.iter().any(is_named));
    match known {
        Some((code, _)) => Some((*code).to_owned()),
        None if matches!(word, "dollar" | "dollars") => Some("$".to_owned()),
        None => (SHARED.contains(&word) || word.contains(|c: char| is_sign(c) && c != '¢'))
            .then(|| word.to_owned()),
    }
}
