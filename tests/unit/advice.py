#!/usr/bin/env python3
"""Every error that a person can meet says what to do next: behind what happened, after `; ` or `: `,
its sentence in core/base/err.def has a part that begins with a verb of this list.

    advice.py SOURCE_ROOT"""
import pathlib, re, sys

VERBS = set("""
add append ask be bring build buy change check choose close compare configure connect convert copy correct
decide delete do draw export fetch find finish format free get give go guard have install keep leave let look
make measure move name nest open plug prove put raise read register repeat replace report reset restart
restore resume run save say see send set sign slow sort split stage start stop take try type update use wait write
create encrypt extend follow grant import list prepare remove request rotate upgrade verify
allow define filter omit provide reconnect reduce retire review select withdraw
""".split())
# Success; and what strangers are told, whatever the reason: principals get advice of their own.
BARE = {"OK", "DENIED"}
TITLE = 256                     # bytes of `title` in api.def
ROW = re.compile(r'^PL_ERR\((\w+), \w+, \d+, \d, \w+, \w+,\s*((?:"(?:[^"\\]|\\.)*"\s*)+)\)', re.M)

def advises(text):
    return any(part.split()[0].strip(",") in VERBS for part in re.split(r"[;:] ", text)[1:] if part.split())

source = (pathlib.Path(sys.argv[1]) / "core/base/err.def").read_text()
rows = {name: "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', text)) for name, text in ROW.findall(source)}
bad = [f"{name}: {text}" for name, text in rows.items() if name not in BARE and not advises(text)]
long = [name for name, text in rows.items() if len(text) > TITLE]
for line in bad: print(f"# no advice: {line}")
print(f"{'not ok' if bad else 'ok'} 1 - every error says what to do next")
incomplete = len(rows) != source.count("PL_ERR(") - 1
print(f"{'not ok' if long or incomplete else 'ok'} 2 - every row was read, and fits an answer {long or ''}")
print("1..2")
sys.exit(1 if bad or long or incomplete else 0)
