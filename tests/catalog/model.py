"""The tables of an edition, and the lookup of reconciler/core/src/rates/catalog.rs in Python."""

import csv
import math
import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

EDITIONS = Path(__file__).resolve().parents[2] / "reconciler/core/src/rates/catalog"

# The rates of families are those of these regions.
BASE_REGIONS = {"aws": "us-east-1", "gcp": "us-central1", "azure": "eastus"}

Row = dict[str, str]
Tables = dict[str, list[Row]]


class Shape(NamedTuple):
    """What the name of a machine type says. `billed` is less than `cpus` for shared cores, and more for constrained ones."""

    provider: str
    family: str
    cpus: float
    billed: float
    gpus: float = 1
    gib: float = 0


def read(path: Path) -> list[Row]:
    with path.open(encoding="utf-8") as file:
        return list(csv.DictReader(line for line in file if not line.startswith("#")))


def parse(name: str) -> Shape | None:
    """Reads a regular name in lower case, as catalog/shape.rs does."""
    if found := re.fullmatch(r"standard_([a-z]+)(\d+)(.*)", name):
        active = re.search(r"-(\d+)", found[3])
        family = found[1] + re.sub(r"-\d+", "", found[3], count=1)
        return Shape("azure", family, int(active[1] if active else found[2]), int(found[2]))
    if found := re.fullmatch(r"(.+)\.(medium|large|xlarge|(\d+)xlarge|metal-(\d+)xl)", name):
        cpus = {"medium": 1, "large": 2, "xlarge": 4}.get(found[2]) or 4 * int(found[3] or found[4])
        return Shape("aws", found[1], cpus, cpus)
    if found := re.fullmatch(r"(?:(\w+)-)?custom-(micro|small|medium|\d+)-(\d+)(?:-ext)?", name):
        billed = {"micro": 0.25, "small": 0.5, "medium": 1}.get(found[2]) or int(found[2])
        return Shape("gcp", f"{found[1] or 'n1'}-custom", max(billed, 1), billed, gib=int(found[3]) / 1024)
    if found := re.fullmatch(r"(\w+-[a-z]+)-(\d+)(-.+)?", name.removesuffix("-metal")):
        return Shape("gcp", found[1] + (found[3] or ""), int(found[2]), int(found[2]))
    return None


def amount(family: Mapping[str, str], shape: Shape) -> float:
    """Returns USD/h in the base region."""
    return float(family["usd_cpu"]) * shape.billed + float(family["usd_gpu"]) * shape.gpus + float(family["usd_gib"]) * shape.gib


class Catalog:
    def __init__(self, tables: Tables) -> None:
        self.providers = {row["provider"]: row for row in tables["providers"]}
        self.regions = {row["region"]: row for row in tables["regions"]}
        self.families = {(row["provider"], row["family"]): row for row in tables["families"]}
        self.factors = {(row["region"], row["series"]): row for row in tables["factors"]}
        self.shapes = {
            row["type"]: Shape(row["provider"], row["family"], float(row["cpus"]), float(row["billed"]), float(row["gpus"]))
            for row in tables["shapes"]
        }

    @classmethod
    def of(cls, edition: str) -> "Catalog":
        return cls({path.stem: read(path) for path in (EDITIONS / edition).glob("*.csv")})

    def shape(self, name: str) -> Shape | None:
        return self.shapes.get(name.lower()) or parse(name.lower())

    def by_type(self, name: str, region: str, spot: bool) -> tuple[float, float, float] | None:
        """Returns USD/h, idle watts and maximum watts of a known type."""
        shape, place = self.shape(name), self.regions[region]
        family = self.families.get((shape.provider, shape.family)) if shape else None
        if not shape or not family or shape.provider != place["provider"]:
            return None
        factors = self.factors.get((region, family["series"]), place)
        dollars = amount(family, shape) * float(factors["factor"]) * (float(factors["spot"]) if spot else 1)
        return dollars, shape.cpus * float(family["idle_watts"]), shape.cpus * float(family["max_watts"])

    def by_size(self, region: str | None, spot: bool, cpu: float, gib: float) -> float:
        """Returns USD/h for allocatable cores and memory."""
        place = self.regions[region] if region else None
        rates = self.providers[place["provider"] if place else "any"]
        dollars = float(rates["usd_cpu"]) * max(math.ceil(cpu), 1) + float(rates["usd_gib"]) * gib
        factor = float(place["factor"]) if place else 1
        return dollars * factor * (float((place or rates)["spot"]) if spot else 1)
