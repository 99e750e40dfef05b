"""Reads watts, PUE and grid intensity from the packages of Cloud Carbon Footprint and CodeCarbon. Runs none of their code."""

import json
import re
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path
from statistics import mean
from typing import Any

from machines import processor
from model import Shape, parse

NPM = ["@cloud-carbon-footprint/aws@0.15.0", "@cloud-carbon-footprint/azure@1.8.0"]

# pycountry only turns CodeCarbon's codes of three letters into those of two.
PYPI = ["codecarbon==3.3.3", "pycountry==26.2.16"]

# Cloud Carbon Footprint's figure. It is typed because the package for Google could not be downloaded.
GOOGLE_PUE = 1.1

GRAMS_PER_POUND = 453.59237

SOURCES = {
    "aws": ("domain/AwsFootprintEstimationConstants.js", "lib/AWSInstanceTypes.js"),
    "azure": ("domain/AzureFootprintEstimationConstants.js", "lib/VirtualMachineTypes.js"),
}


class Packages:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        subprocess.run(["npm", "pack", "--silent", "--ignore-scripts", *NPM], cwd=folder, check=True)
        pip = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--only-binary=:all:"]
        subprocess.run([*pip, *PYPI], cwd=folder, check=True)
        self.constants = {provider: self.script(provider, files[0]) for provider, files in SOURCES.items()}
        self.types = {provider: self.script(provider, files[1]) for provider, files in SOURCES.items()}

    def script(self, provider: str, path: str) -> str:
        with tarfile.open(next(self.folder.glob(f"*-{provider}-*.tgz"))) as archive:
            file = archive.extractfile(f"package/dist/{path}")
            assert file, path
            return file.read().decode()

    def document(self, package: str, path: str) -> Any:
        with zipfile.ZipFile(next(self.folder.glob(f"{package}-*.whl"))) as archive:
            return json.loads(archive.read(f"{package}/{path}"))

    def constant(self, provider: str, name: str) -> float:
        return float(re.findall(rf"\b{name}: ([\d.]+)", self.constants[provider])[0])

    def pue(self, provider: str) -> float:
        return GOOGLE_PUE if provider == "gcp" else self.constant(provider, "PUE_AVG")

    def mean_watts(self) -> tuple[float, float]:
        return self.constant("aws", "MIN_WATTS_AVG"), self.constant("aws", "MAX_WATTS_AVG")

    def watts(self, families: set[tuple[str, str]], shapes: dict[str, Shape]) -> dict[tuple[str, str], list[float]]:
        """Returns the idle and maximum watts of a vCPU. A processor has the same watts at every provider."""
        limits: list[dict[str, float]] = [{}, {}]
        for text in self.constants.values():
            for watts, table in zip(limits, ("MIN", "MAX"), strict=True):
                block = text.split(f"{table}_WATTS_BY_COMPUTE_PROCESSOR: {{")[1].split("}")[0]
                for name, value in re.findall(r"\.(\w+)\]: ([\d.]+)", block):
                    watts.setdefault(name, float(value))
        listed: dict[tuple[str, str], set[str]] = {}
        for provider, text in self.types.items():
            block = text.split("exports.INSTANCE_TYPE_COMPUTE_PROCESSOR_MAPPING = {")[1].split("};")[0]
            for name, chips in re.findall(r"^ +'?([^':\n]+)'?: \[([^\]]*)\]", block, re.MULTILINE):
                name = (name if provider == "aws" else "standard_" + name.replace(" ", "_")).lower()
                if shape := shapes.get(name) or parse(name):
                    known = set(re.findall(r"TYPES\.(\w+)", chips)) & limits[0].keys()
                    listed.setdefault((provider, shape.family), set()).update(known)
        return {
            family: [mean(watts[chip] for chip in listed.get(family) or {processor(*family)}) for watts in limits]
            for family in families
        }

    def grids(self) -> dict[str, float]:
        """Returns g/kWh by the code of ISO 3166. US states and Canadian provinces have their own figures."""
        countries = self.document("pycountry", "databases/iso3166-1.json")["3166-1"]
        codes = {country["alpha_3"]: country["alpha_2"] for country in countries}
        world = self.document("codecarbon", "data/private_infra/global_energy_mix.json")
        grids = {codes[code]: row.get("carbon_intensity") for code, row in world.items() if code in codes}
        for country, path, scale in (("US", "2023/usa", GRAMS_PER_POUND / 1000), ("CA", "2024/canada", 1)):
            for name, row in self.document("codecarbon", f"data/private_infra/{path}_emissions.json").items():
                if not name.startswith("_"):
                    grids[f"{country}-{row['regionCode']}"] = row["emissions"] * scale
        # No grid is free of emissions, so 0 stands for a missing figure.
        return {code: grams for code, grams in sorted(grids.items()) if grams and grams > 0}
