#!/usr/bin/env python3
"""Writes a new edition of the catalog. It needs npm and pip, and the price lists that README.md describes."""

import argparse
import csv
import tempfile
from pathlib import Path

from fit import fit, prices, shapes_of, short, sizes
from model import EDITIONS
from packages import Packages
from places import PLACES


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lists", type=Path, help="the folder of price lists")
    parser.add_argument("edition", help="the name of the edition, such as 2026-12")
    arguments = parser.parse_args()
    target = EDITIONS / arguments.edition
    if target.exists():
        parser.error(f"{target} exists, and an edition never changes")

    listed = prices(arguments.lists)
    shapes = shapes_of(listed)
    tables = fit(listed, shapes, sizes(arguments.lists))
    with tempfile.TemporaryDirectory() as folder:
        packages = Packages(Path(folder))
        grids = packages.grids()
    watts = packages.watts({(row["provider"], row["family"]) for row in tables["families"]}, shapes)
    places = {region: place for place, _, *regions in PLACES for region in " ".join(regions).split()}
    for row in tables["families"]:
        row["idle_watts"], row["max_watts"] = map(short, watts[row["provider"], row["family"]])
    for row in tables["providers"]:
        row["idle_watts"], row["max_watts"] = map(short, packages.mean_watts())
    for row in tables["regions"]:
        row["grid"], row["pue"] = places[row["region"]], f"{packages.pue(row['provider']):g}"
    tables["grids"] = [{"grid": code, "grams": short(grams)} for code, grams in grids.items()]

    target.mkdir(parents=True)
    for name, rows in tables.items():
        with (target / f"{name}.csv").open("w", encoding="utf-8") as file:
            file.write("# Written by tests/catalog/generate.py; NOTICE names the sources. Do not edit.\n")
            writer = csv.DictWriter(file, list(rows[0]), lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)


if __name__ == "__main__":
    main()
