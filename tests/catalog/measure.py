#!/usr/bin/env python3
"""Compares an edition of the catalog with price lists. Fails if it misses its goal for a provider."""

import argparse
import sys
import zlib
from collections.abc import Callable, Iterable
from pathlib import Path

from fit import ALLOCATABLE_MEMORY, Price, fit, grouped, is_ordinary, prices, shapes_of, sizes, without_windows
from model import BASE_REGIONS, Catalog, Shape

# Nine in ten of all prices, and of the common ones, stay within this error.
GOAL = 0.1

# One type in this many is left out of a second fit, in all regions.
HELD_OUT = 5

GROUPS: dict[str, Callable[[Shape], bool]] = {
    "all types": lambda _: True,
    "common": is_ordinary,
    "common, 2 to 16 vCPUs": lambda shape: is_ordinary(shape) and 2 <= shape.cpus <= 16,
    "burstable and E2": lambda shape: shape.family.startswith(
        {"aws": ("t2", "t3", "t4"), "gcp": ("e2",), "azure": ("b",)}[shape.provider]
    ),
    "GPUs": lambda shape: shape.family.startswith(
        {"aws": ("g", "p"), "gcp": ("a", "g2", "g4"), "azure": ("nc", "nd", "ng", "nv")}[shape.provider]
    ),
}


def error(catalog: Catalog, price: Price, spot: bool = False) -> float:
    """Returns the relative error. A type that the catalog lacks counts as 100 %."""
    found = catalog.by_type(price.type, price.region, spot)
    return abs(found[0] / (price.spot_usd if spot and price.spot_usd else price.usd) - 1) if found else 1


def ninth_decile(errors: list[float]) -> float:
    return sorted(errors)[len(errors) * 9 // 10]


def report(title: str, errors: Iterable[tuple[str, float]]) -> float:
    """Prints a row of the table, and returns its worst figure."""
    found = grouped(errors)
    cells = (f"{ninth_decile(found[p]):.1%} of {len(found[p])}" if p in found else "" for p in BASE_REGIONS)
    print(f"{title:<50}", *(f"{cell:>16}" for cell in cells))
    return max(map(ninth_decile, found.values()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lists", type=Path, help="the folder of price lists")
    parser.add_argument("edition", help="the name of the edition, such as 2026-12")
    arguments = parser.parse_args()
    catalog, listed, known_sizes = Catalog.of(arguments.edition), prices(arguments.lists), sizes(arguments.lists)

    def within(group: Callable[[Shape], bool]) -> list[Price]:
        return [p for p in listed if (shape := catalog.shape(p.type)) and group(shape)]

    print(f"{'error that nine in ten prices stay within':<50}", *(f"{p:>16}" for p in BASE_REGIONS))
    worst = {title: report(title, ((p.provider, error(catalog, p)) for p in within(g))) for title, g in GROUPS.items()}
    report("spot, all types", ((p.provider, error(catalog, p, True)) for p in listed if p.spot_usd))
    ordinary = within(is_ordinary)
    linux = without_windows(ordinary)
    report("common, without prices that include Windows", ((p.provider, error(catalog, p)) for p in linux))
    regions = grouped(((p.provider, p.region), error(catalog, p)) for p in linux)
    by_error = sorted(regions.items(), key=lambda region: ninth_decile(region[1]))
    last = {provider: errors for (provider, _), errors in by_error}
    report("those in the worst region", ((p, e) for p in last for e in last[p]))

    def is_held_out(price: Price) -> bool:
        return zlib.crc32(price.type.encode()) % HELD_OUT == 0

    tables = fit([p for p in listed if not is_held_out(p)], shapes_of(listed), known_sizes)
    for family in tables["families"]:
        family["idle_watts"] = family["max_watts"] = "0"
    blind = Catalog(tables)
    report("common, held out of the fit", ((p.provider, error(blind, p)) for p in ordinary if is_held_out(p)))

    sized = [(p, *known_sizes[p.type.lower()]) for p in ordinary if p.type.lower() in known_sizes]
    for title, has_region in (("common, by size and region", True), ("common, by size alone", False)):
        estimates = (
            (p, catalog.by_size(p.region if has_region else None, False, cpus, gib * ALLOCATABLE_MEMORY))
            for p, cpus, gib in sized
        )
        report(title, ((p.provider, abs(usd / p.usd - 1)) for p, usd in estimates))
    sys.exit(max(worst["all types"], worst["common"]) > GOAL)


if __name__ == "__main__":
    main()
