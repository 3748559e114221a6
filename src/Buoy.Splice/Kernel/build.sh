#!/usr/bin/env bash
# Compiles splice.bpf.c to splice.bpf.o, or to the file named, with clang 14 (Debian 12's, so that everybody gets the same bytes).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
out="${1:-splice.bpf.o}"
"${CLANG:-clang-14}" -O2 -target bpf -mcpu=v2 -Wall -Werror -I"/usr/include/$(uname -m)-linux-gnu" -fno-ident \
    -fno-strict-aliasing -c splice.bpf.c -o "$out"
