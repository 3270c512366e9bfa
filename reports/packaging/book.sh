#!/usr/bin/env bash
# Builds the manual in target/book with mdBook. If mdBook is not on the path, micromamba installs it from conda-forge.
# Links that leave the manual point to the files of this clone, or to the URL in REPOSITORY:
#
#     REPOSITORY=https://github.com/OWNER/locklab/blob/main reports/packaging/book.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
top=$PWD
repository=${REPOSITORY:-file://$top}

if ! command -v mdbook > /dev/null; then
    command -v micromamba > /dev/null ||
        { echo "there is no mdbook: \`cargo install mdbook\` brings it" >&2; exit 1; }
    micromamba create --yes --quiet --prefix target/mdbook --channel conda-forge mdbook > /dev/null
    PATH=$PWD/target/mdbook/bin:$PATH
fi

source=target/book-source
rm -rf "$source" target/book
cp -R docs "$source"
# The tests check that such links go through the top of the tree, with one `..` per level of the
# page.
while IFS= read -r page; do
    up=$(dirname "docs/${page#"$source"/}" | sed 's/[^/]*/../g')
    sed -i "s|](${up//./\\.}/|]($repository/|g" "$page"
done < <(find "$source" -name '*.md')
mdbook build "$source" --dest-dir "$top/target/book"
