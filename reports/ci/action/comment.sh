#!/usr/bin/env bash
# Posts a file as a pull request comment, or updates the comment that begins with the same line.
#
#     PULL_REQUEST=7 GITHUB_REPOSITORY=owner/name comment.sh FILE
set -euo pipefail
file=$1
[ -s "$file" ] || { echo "$file is empty; not commenting" >&2; exit 0; }
# GitHub accepts 65,536 characters.
text=$(head -c 60000 "$file")
MARKER=$(head -n 1 "$file")
export MARKER
issues=repos/$GITHUB_REPOSITORY/issues
existing=$(gh api --paginate "$issues/$PULL_REQUEST/comments" \
    --jq '.[] | select(.body | startswith(env.MARKER)) | .id' | sed -n 1p)
if [ -n "$existing" ]; then
    gh api --method PATCH "$issues/comments/$existing" --raw-field body="$text" > /dev/null
else
    gh api --method POST "$issues/$PULL_REQUEST/comments" --raw-field body="$text" > /dev/null
fi
