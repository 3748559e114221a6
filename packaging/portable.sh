#!/usr/bin/env bash
# Builds out/ARCH/buoy for either processor, linked with an old C library: it runs with glibc 2.31 and later.
#   packaging/portable.sh amd64|arm64
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"; root="$(dirname "$here")"; arch="$1"
case "$arch" in
amd64) triple=x86_64-linux-gnu rid=linux-x64 ;;
arm64) triple=aarch64-linux-gnu rid=linux-arm64 ;;
*) echo "buoy: --arch is '$arch', expected amd64 or arm64" >&2; exit 2 ;;
esac
command -v $triple-gcc >/dev/null || { echo "buoy: $triple-gcc is missing (package gcc-${triple/_/-})" >&2; exit 1; }
sysroot="$(bash "$here/old-libc.sh" "$arch")"
libraries="$(dirname "$(find "$sysroot/usr" -name Scrt1.o -print -quit)")"

# The SDK names the target with an option of clang's, and gcc would look at its own C library before the sysroot's.
work="$(mktemp -d)"; trap 'rm -rf "$work"' EXIT
cat >"$work/gcc" <<END
#!/bin/sh
for word; do shift; case "\$word" in --target=*) ;; *) set -- "\$@" "\$word" ;; esac; done
exec $triple-gcc --sysroot="$sysroot" -B"$libraries" -L"$libraries" -L"$sysroot${libraries#"$sysroot/usr"}" "\$@"
END
chmod +x "$work/gcc"
echo "buoy: building out/$arch/buoy" >&2
dotnet publish "$root/src/Buoy/Buoy.csproj" -c Release -r $rid -o "$root/out/$arch" --tl:off -v q -p:RunAnalyzers=false \
  -p:CppCompilerAndLinker="$work/gcc" -p:ObjCopyName=$triple-objcopy -p:NativeOutputPath="bin/portable-$arch/" >&2
