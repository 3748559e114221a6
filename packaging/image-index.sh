#!/usr/bin/env bash
# Joins the images of several processors in one OCI image layout, so that a registry serves them all under one tag.
#   packaging/image-index.sh DIR ARCHIVE…      each ARCHIVE is one that image.sh has made
set -euo pipefail
[ $# -gt 1 ] || { echo "usage: image-index.sh DIR ARCHIVE…" >&2; exit 2; }
layout="$1"; shift
mkdir "$layout"
blobs="$layout/blobs/sha256" type=application/vnd.oci.image.index.v1+json entries=()
blob() { echo "$blobs/$(jq -r "$1 | ltrimstr(\"sha256:\")" "$2")"; } # blob PATH FILE: the file of the digest there

for archive; do
  tar -C "$layout" -xzf "$archive"
  config="$(blob .config.digest "$(blob '.manifests[0].digest' "$layout/index.json")")"
  entries+=("$(jq -c --argjson platform "$(jq -c '{architecture, os}' "$config")" \
    '.manifests[0] | del(.annotations) + {platform: $platform}' "$layout/index.json")")
done

index="$(jq -cs --arg type "$type" '{schemaVersion: 2, mediaType: $type, manifests: .}' <<<"${entries[*]}")"
sum="$(printf %s "$index" | sha256sum | cut -d' ' -f1)"
printf %s "$index" >"$blobs/$sum"
printf '{"schemaVersion":2,"manifests":[{"mediaType":"%s","digest":"sha256:%s","size":%s}]}' \
  "$type" "$sum" "$(stat -c %s "$blobs/$sum")" >"$layout/index.json"
