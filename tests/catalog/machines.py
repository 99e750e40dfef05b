"""What the names of machine types do not say. All of it is model-labelled."""

import re
from collections.abc import Iterable, Iterator, Mapping

from model import Shape, parse

# The accelerators of the types that have several, in families that sell one accelerator with more or fewer vCPUs.
GPUS = {
    "g4ad.{}xlarge": {8: 2, 16: 4},
    "g4dn.{}xlarge": {12: 4},
    "g5.{}xlarge": {12: 4, 24: 4, 48: 8},
    "g5g.{}xlarge": {16: 2},
    "g6.{}xlarge": {12: 4, 24: 4, 48: 8},
    "g6e.{}xlarge": {12: 4, 24: 4, 48: 8},
    "g7.{}xlarge": {12: 2, 24: 4, 48: 8},
    "g7e.{}xlarge": {12: 2, 24: 4, 48: 8},
    "gr6.{}xlarge": {},
    "p5.{}xlarge": {48: 8},
    "inf1.{}xlarge": {6: 4, 24: 16},
    "inf2.{}xlarge": {24: 6, 48: 12},
    "g2-standard-{}": {24: 2, 48: 4, 96: 8},
    "standard_nc{}as_t4_v3": {64: 4},
}

# Azure's oldest families count their sizes. Each entry has the family and the vCPUs of the sizes.
COUNTED: list[tuple[str, str, Mapping[int, float]]] = [
    ("a{}", "a", {0: 1 / 3, 1: 1, 2: 2, 3: 4, 4: 8}),
    ("a{}", "a-highmem", {5: 2, 6: 4, 7: 8}),
    ("a{}", "a-compute", {8: 8, 9: 16, 10: 8, 11: 16}),
    *((f"{d}{{}}{v}", f"{d}{v}", {1: 1, 2: 2, 3: 4, 4: 8, 5: 16}) for d in ("d", "ds") for v in ("", "_v2", "_v2_promo")),
    *(
        (f"{d}{{}}{v}", f"{d}-highmem{v}", {11: 2, 12: 4, 13: 8, 14: 16, 15: 20})
        for d in ("d", "ds")
        for v in ("", "_v2", "i_v2", "_v2_promo")
    ),
    *((f"{g}{{}}", g, {1: 2, 2: 4, 3: 8, 4: 16, 5: 32}) for g in ("g", "gs")),
]

# Shared cores, in vCPUs of the family's regular sizes.
SHARES = {"nano": 0.125, "micro": 0.25, "small": 0.5, "medium": 1.0}

# GiB for each vCPU of Google's highcpu and highmem types, in the series that have custom types.
CUSTOM = {"e2": (1, 8), "n1": (0.9, 6.5), "n2": (1, 8), "n2d": (1, 8), "n4": (2, 8), "n4a": (2, 8), "n4d": (2, 8)}


def irregular(names: Iterable[str]) -> dict[str, Shape]:
    """Returns the shapes of the types whose names `parse` reads wrongly or not at all."""
    known = {name.lower() for name in names}
    shapes = dict(shared_cores())
    for pattern, counts in GPUS.items():
        for size, gpus in counts.items():
            if shape := parse(pattern.format(size)):
                shapes[pattern.format(size)] = shape._replace(gpus=gpus)
    for pattern, family, sizes in COUNTED:
        for size, cpus in sizes.items():
            shapes["standard_" + pattern.format(size)] = Shape("azure", family, max(cpus, 1), cpus)
    for name in known:
        if (found := re.fullmatch(r"(standard_[a-z]+\d+)-(\d+)(.*)", name)) and found[1] + found[3] in shapes:
            shapes[name] = shapes[found[1] + found[3]]._replace(cpus=int(found[2]))
        elif found := re.fullmatch(r"(a[23]-\w+)-(\d+)g", name):
            billed = int(found[2]) * (12 if name.startswith("a2") else 26)
            shapes[name] = Shape("gcp", found[1], min(billed, 96 if name.startswith("a2") else 208), billed)
        elif name.endswith(".metal"):
            # A whole host costs what the largest size of its family does.
            sizes_of_family = (other for other in sorted(known) if other.startswith(name.removesuffix("metal")))
            others = [shape for other in sizes_of_family if (shape := shapes.get(other) or parse(other))]
            if others:
                shapes[name] = max(others, key=lambda shape: shape.cpus)
    shapes["g4dn.metal"] = Shape("aws", "g4dn", 96, 96, 8)
    return {name: shape for name, shape in shapes.items() if name in known and shape != parse(name)}


def shared_cores() -> Iterator[tuple[str, Shape]]:
    for size, share in SHARES.items():
        for family in ("t1", "t2", "t3", "t3a", "t4g", "m1"):
            cpus = 2 if family.startswith(("t3", "t4")) or (family, size) == ("t2", "medium") else 1
            yield f"{family}.{size}", Shape("aws", family, cpus, share)
        # Two vCPUs are visible, but GKE lets pods request less than one.
        yield f"e2-{size}", Shape("gcp", "e2-standard", 1, share)
    yield "f1-micro", Shape("gcp", "f1-micro", 1, 1)
    yield "g1-small", Shape("gcp", "g1-small", 1, 1)
    yield "standard_b1s", Shape("azure", "bs", 1, 0.5)
    yield "standard_b1ms", Shape("azure", "bms", 1, 0.5)
    for vendor in ("", "a", "p"):
        yield f"standard_b2{vendor}ts_v2", Shape("azure", f"b{vendor}s_v2", 2, 0.25)
        yield f"standard_b2{vendor}ls_v2", Shape("azure", f"b{vendor}s_v2", 2, 1)


def has_gpu_rate(shape: Shape) -> bool:
    return any((other := parse(pattern.format(1))) and other[:2] == shape[:2] for pattern in GPUS)


def series(provider: str, family: str) -> str:
    """Returns the group of families that share hardware, and so their factor in a region."""
    if provider == "gcp":
        return family.split("-")[0]
    if provider == "aws":
        return family
    kind = re.match(r"(dc|ec|fx|h[bcx]|n[cdgpv]|.)s?([ap]?)", family)
    version = re.search(r"_v\d", family)
    chip = re.search(r"_[a-z]+\d{2,}|_t4", family)
    variant = re.search(r"highmem|promo|(?<=^[de])[nb]|(?<=^[de])l?d(?=s_v6)", family)
    return "".join(part[0] for part in (kind, chip, version) if part) + (f"_{variant[0]}" if variant else "")


def processor(provider: str, family: str) -> str:
    """Returns the nearest processor that Cloud Carbon Footprint has, for a family that it lacks."""
    arm, amd = {
        "aws": (r"a1|[a-z]+\dg", r"[a-z]+\da|g6|gr6|p5$|inf2|f2"),
        "gcp": (r"\w\da-", r"\w\dd-|g4-"),
        "azure": (r"[bde]p", r"([bdefl]|[de]c|n[cdgv]|ncc)i?a|h[bx]"),
    }[provider]
    if re.match(arm, family):
        return "AWS_GRAVITON_2"
    if re.match(amd, family):
        return "AMD_EPYC_2ND_GEN" if family.startswith("n2d-") else "AMD_EPYC_3RD_GEN"
    return "SKYLAKE" if provider == "gcp" and re.match(r"(e2|n1|f1|g1|m1)-", family) else "CASCADE_LAKE"
