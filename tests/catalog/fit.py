"""Fits the model of prices: a rate for each family, times a factor for each region."""

from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from statistics import mean, median
from typing import NamedTuple, TypeVar

from machines import CUSTOM, has_gpu_rate, irregular, series
from model import BASE_REGIONS, Row, Shape, Tables, amount, parse, read
from places import NEIGHBOURS, PLACES

Key = TypeVar("Key")
Value = TypeVar("Value")

# A series gets its own factors in a region only if the region's miss it by more than this.
TOLERANCE = 0.05

# Rates and factors are medians of each other. They no longer change after this many rounds.
ROUNDS = 4

# What Google adds for a custom type.
CUSTOM_PREMIUM = 1.05

# In these families Azure's list has the price with Windows for about half of the rows.
WITH_WINDOWS = {"das_v5", "dads_v5", "eas_v5", "eads_v5", "bs_v2", "bls_v2", "bas_v2", "bals_v2", "bps_v2", "bpls_v2"}

# What Windows adds for each vCPU, in USD/h.
WINDOWS = 0.046
WINDOWS_BURSTABLE = 0.0046

# The share of a node's memory that Kubernetes usually leaves to pods.
ALLOCATABLE_MEMORY = 0.85


class Price(NamedTuple):
    provider: str
    region: str
    type: str
    usd: float
    spot_usd: float | None


def prices(folder: Path) -> list[Price]:
    return [
        Price(provider, row["region"], row["type"], usd, float(row.get("spot_usd_per_hour") or 0) or None)
        for provider in BASE_REGIONS
        for row in read(folder / f"prices-{provider}.csv")
        if (usd := float(row["usd_per_hour"])) > 0
    ]


def without_windows(listed: list[Price]) -> list[Price]:
    """Leaves out the prices of Azure that exceed others of their family and region by a licence of Windows."""
    shapes = shapes_of(listed)
    azure = [(p, s) for p in listed if (s := shapes.get(p.type.lower()) or parse(p.type.lower())) and s.family in WITH_WINDOWS]
    rates = grouped(((p.region, s.family), p.usd / s.billed) for p, s in azure)

    def is_licensed(price: Price, shape: Shape) -> bool:
        licence = WINDOWS_BURSTABLE if shape.family.startswith("b") else WINDOWS
        others = rates[price.region, shape.family]
        return any(abs((price.usd - other * shape.billed) / shape.cpus / licence - 1) < 0.1 for other in others)

    licensed = {p for p, s in azure if is_licensed(p, s)}
    return [price for price in listed if price not in licensed]


def sizes(folder: Path) -> dict[str, tuple[float, float]]:
    """Returns vCPUs and GiB by the name of a type in lower case."""
    found = {}
    for row in read(folder / "instance-types.csv"):
        name = "standard_" + row["type"].replace(" ", "_") if row["provider"] == "azure" else row["type"]
        if row["vcpus"] and row["memory_gib"]:
            found[name.lower()] = (float(row["vcpus"]), float(row["memory_gib"]))
    return found


def is_ordinary(shape: Shape) -> bool:
    """Returns whether a type is for general purposes, compute or memory, without accelerators."""
    if shape.provider == "aws":
        return shape.family[0] in "tmcr" and shape.family[1].isdigit()
    return shape.family[0] in {"gcp": "enct", "azure": "bdef"}[shape.provider]


def grouped(pairs: Iterable[tuple[Key, Value]]) -> dict[Key, list[Value]]:
    groups = defaultdict(list)
    for key, value in pairs:
        groups[key].append(value)
    return dict(groups)


def medians(pairs: Iterable[tuple[Key, float]]) -> dict[Key, float]:
    return {key: median(values) for key, values in grouped(pairs).items()}


def two_rates(points: list[tuple[float, float, float]]) -> tuple[float, float]:
    """Returns the a and b for which a·x + b·y has the least squared relative error, for points (x, y, price)."""
    xs, ys = [x / price for x, _, price in points], [y / price for _, y, price in points]
    xx, yy, xy = sum(x * x for x in xs), sum(y * y for y in ys), sum(x * y for x, y in zip(xs, ys, strict=True))
    determinant = xx * yy - xy * xy
    if determinant < 1e-9 * xx * yy:
        return sum(xs) / xx, 0
    a, b = (sum(xs) * yy - sum(ys) * xy) / determinant, (sum(ys) * xx - sum(xs) * xy) / determinant
    # A rate that is really 0 can come out slightly negative.
    return round(max(a, 0), 9), round(max(b, 0), 9)


def short(value: float) -> str:
    return f"{float(f'{value:.3g}'):g}"


def family_row(provider: str, family: str, cpu: float, gpu: float = 0, gib: float = 0) -> Row:
    rates = {"usd_cpu": short(cpu), "usd_gpu": short(gpu), "usd_gib": short(gib)}
    return {"provider": provider, "family": family, "series": series(provider, family), **rates}


def fit_families(rows: list[tuple[Price, Shape]], factors: dict[str, float]) -> dict[tuple[str, str], Row]:
    families = {}
    based = grouped(((s.provider, s.family), (s, p.usd / factors.get(p.region, 1))) for p, s in rows)
    for key, points in based.items():
        if has_gpu_rate(points[0][0]):
            by_size = medians(points)
            families[key] = family_row(*key, *two_rates([(s.billed, s.gpus, usd) for s, usd in by_size.items()]))
        elif not key[1].endswith("-custom"):
            families[key] = family_row(*key, median(usd / shape.billed for shape, usd in points))
    for name, (little, much) in CUSTOM.items():
        low, high = (float(families["gcp", f"{name}-{kind}"]["usd_cpu"]) for kind in ("highcpu", "highmem"))
        gib = (high - low) / (much - little)
        cpu = low - little * gib
        families["gcp", f"{name}-custom"] = family_row("gcp", f"{name}-custom", cpu * CUSTOM_PREMIUM, gib=gib * CUSTOM_PREMIUM)
    families["gcp", "g2-custom"] = families["gcp", "g2-standard"] | {"family": "g2-custom"}
    return families


def fit(listed: list[Price], shapes: dict[str, Shape], known_sizes: dict[str, tuple[float, float]]) -> Tables:
    """Returns the tables of an edition without watts and grids."""
    rows = [(p, s) for p in without_windows(listed) if (s := shapes.get(p.type.lower()) or parse(p.type.lower()))]
    factors: dict[str, float] = {}
    for _ in range(ROUNDS):
        families = fit_families(rows, factors)
        ratios = medians((p.region, p.usd / amount(families[s[:2]], s)) for p, s in rows if is_ordinary(s))
        bases = {p.region: ratios[BASE_REGIONS[p.provider]] for p in listed}
        factors = {region: round(ratio / bases[region], 2) for region, ratio in ratios.items()}
    families = fit_families(rows, factors)

    spots = medians((p.region, p.spot_usd / p.usd) for p in listed if p.spot_usd)
    usual_spot = median(p.spot_usd / p.usd for p in listed if p.spot_usd)
    regions = []
    for _, zone, aws, gcp, azure in PLACES:
        for provider, names in (("aws", aws), ("gcp", gcp), ("azure", azure)):
            for name in names.split():
                # The lists have one region of AWS. The others borrow from Azure, whose base region is in the same place.
                like = name if name in factors else NEIGHBOURS.get(name) or (azure or gcp).split()[0]
                factor, spot = f"{factors[like]:g}", f"{spots.get(name, usual_spot):.2g}"
                regions.append({"region": name, "provider": provider, "zone": zone, "factor": factor, "spot": spot})

    own = []
    for (region, name), group in grouped(((p.region, families[s[:2]]["series"]), (p, s)) for p, s in rows).items():
        ratio = median(p.usd / amount(families[s[:2]], s) for p, s in group)
        if group[0][1].family in WITH_WINDOWS and ratio > 1.5 * factors[region]:
            # All rows of a family can include Windows, and then none stands out.
            continue
        if ratio < factors[region] / 3:
            # This is a fault of the list, and it would attract every component.
            continue
        usual = spots.get(region, usual_spot)
        share = median([p.spot_usd / p.usd for p, _ in group if p.spot_usd] or [usual])
        if max(abs(ratio / factors[region] - 1), abs(share / usual - 1)) > TOLERANCE:
            own.append({"region": region, "series": name, "factor": f"{round(ratio, 2):g}", "spot": f"{share:.2g}"})

    by_size = {}
    for provider, base in BASE_REGIONS.items():
        ordinary = (p for p, s in rows if p.region == base and is_ordinary(s) and p.type.lower() in known_sizes)
        points = [(*known_sizes[p.type.lower()], p.usd) for p in ordinary]
        # Shared cores have little memory, and would hide what a whole core costs.
        by_size[provider] = two_rates([(c, m * ALLOCATABLE_MEMORY, usd) for c, m, usd in points if m >= 2 * c])
    by_size["any"] = (mean(cpu for cpu, _ in by_size.values()), mean(gib for _, gib in by_size.values()))

    return {
        "providers": [
            {
                "provider": provider,
                "base": BASE_REGIONS.get(provider, ""),
                "usd_cpu": short(cpu),
                "usd_gib": short(gib),
                "spot": f"{usual_spot:.2g}",
            }
            for provider, (cpu, gib) in by_size.items()
        ],
        "regions": sorted(regions, key=lambda row: (row["provider"], row["region"])),
        "families": [row for _, row in sorted(families.items())],
        "factors": sorted(own, key=lambda row: (row["region"], row["series"])),
        "shapes": [
            {"type": name, "provider": s.provider, "family": s.family}
            | {"cpus": f"{s.cpus:g}", "billed": short(s.billed), "gpus": f"{s.gpus:g}"}
            for name, s in sorted(shapes.items())
        ],
    }


def shapes_of(listed: list[Price]) -> dict[str, Shape]:
    return irregular(price.type for price in listed)
