import json
import os
import sys
import urllib.request

tasks: dict[int, set[str]] = {}
for request in json.load(urllib.request.urlopen(os.environ["MAIL_URL"] + "/_requests")):
    body = json.loads(request["body"])
    tasks.setdefault(body["number"], set()).add(body["task"])
if sys.argv[1:] == ["count"]:
    print(len(tasks))
    sys.exit()
for number, ids in tasks.items():
    if len(ids) > 1:
        sys.exit(f"report {number} was scheduled {len(ids)} times: {' '.join(sorted(ids))}")
