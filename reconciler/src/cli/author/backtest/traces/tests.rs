//! Files as providers and spreadsheets write them, and what is read of them.

use super::*;

/// Returns each trace as its first name and unit, and its rows in UTC, or the error.
fn shown(bytes: &[u8], rate: Varying, reading: &Reading) -> String {
    let traces = match parse(bytes, Path::new("a.csv"), rate, reading, &mut Findings::default()) {
        Ok(traces) => traces,
        Err(error) => return error.to_string(),
    };
    let row = |(time, value): &(Timestamp, Option<f64>)| {
        let value = value.map_or("gap".to_owned(), |value| ((value * 1e6).round() / 1e6).to_string());
        format!("{} {value}", time.strftime("%m-%d %H:%M"))
    };
    let trace = |trace: &Trace| {
        let rows: Vec<String> = trace.rows.iter().map(row).collect();
        format!("{} in {}: {}", trace.names[0], trace.unit, rows.join(", "))
    };
    traces.iter().map(trace).collect::<Vec<_>>().join("\n")
}

fn carbon(text: &str) -> String {
    shown(text.as_bytes(), Varying::GridIntensity, &Reading::default())
}

fn electricity(text: &str) -> String {
    shown(text.as_bytes(), Varying::Electricity, &Reading::default())
}

#[test]
fn the_forms_of_spreadsheets_give_the_same_trace() {
    let expected = "DE in gCO2e/kWh: 01-31 18:00 380.5, 01-31 19:00 1200.25, 01-31 20:00 gap";
    let plain = "time,DE\n2024-01-31T18:00Z,380.5\n2024-01-31T19:00Z,1200.25\n2024-01-31T20:00Z,\n";
    for text in [
        plain,
        "\u{feff}Grids;\r\n;\r\nZeit (UTC);DE\r\n31.01.2024 18:00;380,5\r\n31.01.2024 19:00;1.200,25\r\n31.01.2024 20:00;-\r\nSource: us",
        "date\thour (UTC)\tDE [g/kWh]\n1/31/2024\t20:00\tn/a\n1/31/2024\t19:00\t1,200.25\n1/31/2024\t18:00\t380.5\n",
        "\"unix\",\"DE\"\n\"1706724000\",\"380,5\"\n\"1706727600\",\"1200,25\"\n\"1706731200\",\"\"\n",
        "Date,DE\n,kg/kWh\n2024-01-31T18:00Z,0.3805\n2024-01-31T19:00Z,1.20025\n2024-01-31T20:00Z\n",
    ] {
        assert_eq!(carbon(text).replace("kg/kWh", "gCO2e/kWh"), expected, "{text}");
    }
    let wide: Vec<u8> = format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(shown(&wide, Varying::GridIntensity, &Reading::default()), expected);
}

#[test]
fn an_export_of_smard_has_the_repeated_hour_in_either_order() {
    let header = "Datum von;Datum bis;Deutschland/Luxemburg [€/MWh] Originalauflösungen";
    let mut rows = [
        "27.10.2024 01:00;27.10.2024 02:00;10,5",
        "27.10.2024 02:00;27.10.2024 03:00;20",
        "27.10.2024 02:00;27.10.2024 03:00;-30",
        "27.10.2024 03:00;27.10.2024 04:00;1.040",
    ];
    let expected =
        "DE-LU in EUR/MWh: 10-26 23:00 0.0105, 10-27 00:00 0.02, 10-27 01:00 -0.03, 10-27 02:00 1.04";
    assert_eq!(electricity(&format!("{header}\n{}", rows.join("\n"))), expected);
    rows.reverse();
    assert_eq!(electricity(&format!("{header}\n{}", rows.join("\n"))), expected);
}

#[test]
fn an_export_of_entso_e_has_an_empty_row_for_the_missing_hour() {
    let text = "\"MTU (CET/CEST)\",\"Day-ahead Price [EUR/MWh]\",\"Currency\",\"BZN|FR\"\n\
        \"31.03.2024 01:00 - 31.03.2024 02:00\",\"10.50\",\"EUR\"\n\
        \"31.03.2024 02:00 - 31.03.2024 03:00\",\"\",\"\"\n\
        \"31.03.2024 03:00 - 31.03.2024 04:00\",\"30.00\",\"EUR\"\n";
    assert_eq!(electricity(text), "FR in EUR/MWh: 03-31 00:00 0.0105, 03-31 01:00 0.03");
    let with_value = text.replace("\"\",\"\"", "\"20.00\",\"EUR\"");
    assert!(electricity(&with_value).starts_with("line 3: "), "{}", electricity(&with_value));
}

#[test]
fn an_export_of_electricity_maps_gives_the_life_cycle_of_each_zone() {
    let text = "Datetime (UTC),Country,Zone Id,Carbon Intensity gCO₂eq/kWh (direct),Carbon Intensity gCO₂eq/kWh (LCA),Low Carbon Percentage\n\
        2024-01-01 00:00:00,Germany,DE,300,380,55\n\
        2024-01-01 00:00:00,France,FR,20,45,95\n";
    assert_eq!(carbon(text), "DE in gCO2e/kWh: 01-01 00:00 380\nFR in gCO2e/kWh: 01-01 00:00 45");
    let direct = Reading { values: Some("direct".into()), ..Reading::default() };
    assert!(
        shown(text.as_bytes(), Varying::GridIntensity, &direct)
            .starts_with("DE in gCO2e/kWh: 01-01 00:00 300")
    );
}

#[test]
fn what_is_ambiguous_is_named_with_its_line_and_flag() {
    for (text, line, flag) in [
        ("time,DE\n01/02/2024 00:00Z,380\n", "line 2", "--dates"),
        ("time,DE\n2024-02-01 00:00,380\n", "line 2", "--time-zone"),
        (
            "time;DE\n2024-02-01T00:00Z;380\n2024-02-01T01:00Z;1,234\n2024-02-01T02:00Z;3,5\n",
            "line 3",
            "--decimal",
        ),
        ("time;DE\n2024-02-01T00:00Z;3.5\n2024-02-01T01:00Z;3,5\n", "line 3", "--decimal"),
        ("time,DE\n2024-02-01T00:00Z,380\nsoon,1\n2024-02-01T02:00Z,3\n", "line 3", "is not a time"),
        ("time,DE\n2024-02-01T00:00Z,380,5\n", "line 2", "quotes"),
    ] {
        let error = carbon(text);
        assert!(error.starts_with(line) && error.contains(flag), "{text}: {error}");
    }
    let reading = Reading {
        dates: Some(Dates::DayFirst),
        decimal: Some(Decimal::Comma),
        time_zone: Some(time_zone("America/New_York").unwrap()),
        electricity_per: Per::Kwh,
        ..Reading::default()
    };
    let read = shown(b"time;DE\n01/02/2024 00:00;1,234\n", Varying::Electricity, &reading);
    assert_eq!(read, "DE in per kWh: 02-01 05:00 1.234");
}

fn findings(text: &str, rate: Varying, reading: &Reading) -> Findings {
    let mut findings = Findings::default();
    parse(text.as_bytes(), Path::new("a.csv"), rate, reading, &mut findings).unwrap();
    findings
}

#[test]
fn a_header_or_title_gives_currency_and_unit() {
    for (top, expected) in [
        ("time;DE (zł/MWh)", "PLN/MWh: 01-31 18:00 0.05"),
        ("time;DE (p/kWh)", "hundredths, GBP/kWh: 01-31 18:00 0.5"),
        ("time;DE (c€/kWh)", "hundredths, EUR/kWh: 01-31 18:00 0.5"),
        ("time;DE (A$/MWh)", "AUD/MWh: 01-31 18:00 0.05"),
        ("time;DE ($/MWh)", "USD/MWh: 01-31 18:00 0.05"),
        ("time;site-c (EUR per kWh)", "EUR/kWh: 01-31 18:00 50"),
        ("Day-ahead prices in ct/kWh\ntime;DE", "hundredths, per kWh: 01-31 18:00 0.5"),
        ("All prices in CHF\ntime;DE", "CHF/MWh: 01-31 18:00 0.05"),
        ("Prices in ct/kWh\ntime;DE (EUR/MWh)", "EUR/MWh: 01-31 18:00 0.05"),
    ] {
        let read = electricity(&format!("{top}\n2024-01-31T18:00Z;50\n"));
        assert!(read.ends_with(&format!(" in {expected}")), "{top}: {read}");
    }
}

#[test]
fn an_unclear_currency_needs_a_flag() {
    let file = |unit: &str| format!("time;DE ({unit})\n2024-01-31T18:00Z;50\n");
    for unit in ["öre/kWh", "kr./MWh", "Ft/MWh", "lei per MWh", "¥/kWh"] {
        assert!(electricity(&file(unit)).contains("--currency"), "{unit}");
    }
    let reading = Reading {
        currency: Some("sek".into()),
        exchange_rate: vec![exchange_rate("sek=0.1").unwrap()],
        ..Reading::default()
    };
    let read = shown(file("öre/kWh").as_bytes(), Varying::Electricity, &reading);
    assert_eq!(read, "DE in hundredths, SEK/kWh at 0.1: 01-31 18:00 0.05");
}

#[test]
fn each_zone_has_the_currency_of_its_rows() {
    let text = "time,zone,price,currency\n2024-01-31T18:00Z,DE,50,EUR\n2024-01-31T18:00Z,PL,200,PLN\n";
    assert_eq!(electricity(text), "DE in EUR/MWh: 01-31 18:00 0.05\nPL in PLN/MWh: 01-31 18:00 0.2");
    assert!(electricity(&format!("{text}2024-01-31T19:00Z,PL,50,EUR\n")).starts_with("line 4: "));
}

#[test]
fn values_that_do_not_fit_the_assumed_unit_get_a_warning() {
    for (header, value, rate, count) in [
        ("DE", "0.06", Varying::Electricity, 1),
        ("DE", "60", Varying::Electricity, 0),
        ("DE (EUR/MWh)", "0.06", Varying::Electricity, 0),
        ("DE", "0.38", Varying::GridIntensity, 1),
    ] {
        let text = format!("time,{header}\n2024-01-31T18:00Z,{value}\n");
        assert_eq!(findings(&text, rate, &Reading::default()).warnings.len(), count, "{text}");
    }
}

#[test]
fn a_mistyped_year_gets_a_warning_with_its_line() {
    let text = "time,DE\n2024-01-31T18:00Z,380\n2024-01-31T19:00Z,380\n2025-01-31T20:00Z,380\n";
    let warnings = |text: &str| findings(text, Varying::GridIntensity, &Reading::default()).warnings.concat();
    assert!(warnings(text).starts_with("a.csv: line 4 (2025-01-31T20:00:00Z) comes 366 days after line 3"));
    assert_eq!(warnings(&text.replace("2025", "2024")), "");
}

#[test]
fn a_column_of_hours_counts_from_zero_or_one() {
    let read = |header: &str, first: u8, second: u8| {
        carbon(&format!("Date (UTC),{header},DE\n2024-10-20,{first},380\n2024-10-20,{second},390\n"))
    };
    let expected = "DE in gCO2e/kWh: 10-20 00:00 380, 10-20 23:00 390";
    assert_eq!([read("Hour", 1, 24), read("Hour", 0, 23)], [expected, expected]);
    assert_eq!(read("Hour ending", 1, 2), "DE in gCO2e/kWh: 10-20 00:00 380, 10-20 01:00 390");
    assert!(read("Hour", 1, 2).contains("`Hour ending`"));
    assert!(read("Hour", 0, 24).starts_with("line 3: "));
    assert!(read("Slot", 1, 2).starts_with("line 3: it has the time of line 2"));
}

#[test]
fn a_flag_that_finds_no_column_is_an_error() {
    let check = |reading: Reading| {
        reading.check(&findings("time,DE\n2024-01-31T18:00Z,380\n", Varying::GridIntensity, &reading)).is_ok()
    };
    let column = |text: &str| Reading { column: vec![pair(text).unwrap()], ..Reading::default() };
    assert!(check(column("de=berlin")));
    assert!(!check(column("Foo=DE")));
    assert!(!check(Reading { values: Some("direct".into()), ..Reading::default() }));
}
