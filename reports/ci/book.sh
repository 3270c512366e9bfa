#!/usr/bin/env bash
# Makes the pages of the book in target/book, with mdBook: the one on the path, or else that of conda-forge, if there is
# micromamba. Links that leave the book lead to the files of this clone, or to where the variable REPOSITORY says that they are:
#
#     REPOSITORY=https://github.com/OWNER/locklab/blob/main reports/ci/book.sh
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
cp -r docs "$source"
# The tests hold that such links go by the top of the tree: as many steps up as the page is deep.
while IFS= read -r page; do
    up=$(dirname "docs/${page#"$source"/}" | sed 's/[^/]*/../g')
    sed -i "s|](${up//./\\.}/|]($repository/|g" "$page"
done < <(find "$source" -name '*.md')
mdbook build "$source" --dest-dir "$top/target/book"
