#!/usr/bin/env bash
# Runs Ruff and mypy on the scripts in this folder. tests/tidy/install.sh installs both.
set -euo pipefail

python=${QONNECT_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/qonnect}/python
"$python/bin/ruff" check --no-cache "$(dirname "$0")"
"$python/bin/mypy" --strict --cache-dir /dev/null "$(dirname "$0")"
