#!/usr/bin/python3
"""The packaged alerts and dashboard. A real Prometheus scrapes the reference deployment, reads the maintainer's file
through node_exporter, and answers the dashboard's queries. alerts.yml tests when each alert fires. TAP."""
import json
import math
import os
import re
import time
import urllib.parse
import urllib.request
from pathlib import Path

from harness.reference import Reference, end, ok, play, read, said, until, write
from harness.agents import free_port, start

SOURCE = Path(__file__).resolve().parents[3]
RULES = SOURCE / 'packaging/prometheus/pleiad.rules.yml'
PANELS = {panel['title']: [target['expr'].replace('$__rate_interval', '5m') for target in panel['targets']]
          for panel in json.loads(RULES.with_name('pleiad.dashboard.json').read_text())['panels']}


def serve(program, *options):
    address = f'127.0.0.1:{free_port()}'
    with open(program + '.log', 'w') as log:
        start(program, '--web.listen-address', address, *options, stderr=log)
    return address


class Prometheus:
    def __init__(self, **jobs):
        write('prometheus.yml', json.dumps({
            'global': {'scrape_interval': '1s', 'evaluation_interval': '1s'}, 'rule_files': [str(RULES)],
            'scrape_configs': [{'job_name': job, 'static_configs': [{'targets': jobs[job]}]} for job in jobs]}))
        self.address = serve('prometheus', '--config.file', 'prometheus.yml', '--storage.tsdb.path', 'series')
        if not until(lambda: 'Server is ready' in read('prometheus.log')):
            raise RuntimeError(read('prometheus.log'))

    def get(self, route, **parameters):
        time.sleep(0.1)  # callers poll
        with urllib.request.urlopen(f'http://{self.address}/api/v1/{route}?{urllib.parse.urlencode(parameters)}') as f:
            return json.load(f)['data']

    def values(self, query):
        return [float(series['value'][1]) for series in self.get('query', query=query)['result']]

    def rules(self):
        return [rule for group in self.get('rules')['groups'] for rule in group['rules']]

    def shows(self, title, low, high=None):
        """Waits until the largest value of the panel's first query is `low`, or in that range."""
        query, high = PANELS[title][0], low if high is None else high
        ok(f'"{title}" shows {low}' + f' to {high}' * (high != low),
           until(lambda: low <= max(self.values(query), default=math.nan) <= high), self.values(query))

    def alerts(self):
        """Those that are pending or firing, apart from those on the test machine's disk."""
        names = {alert['labels']['alertname'] for alert in self.get('alerts')['alerts']}
        return {name.removeprefix('Pleiad') for name in names if not name.startswith('PleiadDisk')}

    def raises(self, cause, *names):
        ok(f'{cause} raises {", ".join(names)}', until(lambda: self.alerts() >= set(names)), self.alerts())


def maintain(team, *options):
    return team.at('maintainer', 'maintain', '--once', '--backup', 'backups', '--archive', 'archive',
                   '--metrics', 'textfiles/maintain.prom', *options)


def monitor(team):
    team.take_over_hosts()
    for host in team.hosts:
        host.kill()
        host.options = ['--metrics', f'127.0.0.1:{free_port()}']
        host.start()
    until(lambda: all(host.events('ready') for host in team.hosts))
    os.mkdir('textfiles')
    node = serve('prometheus-node-exporter', '--collector.disable-defaults', '--collector.textfile',
                 '--collector.textfile.directory', 'textfiles')
    prometheus = Prometheus(pleiad=[host.options[1] for host in team.hosts], node=[node])
    prometheus.shows('Vaults serving', 4)
    return prometheus


def check_rules(prometheus):
    links = {rule['name']: rule['annotations'].get('runbook_url', '') for rule in prometheus.rules()}
    sections = set(re.findall(r'^### (Pleiad\w+)$', (SOURCE / 'docs/RUNBOOK.md').read_text(), re.M))
    ok('each links to its section of the runbook', sections == set(links) and
       all(link.endswith('/RUNBOOK.md#' + name.lower()) for name, link in links.items()), sections ^ set(links))
    used = set(re.findall(r'pleiad_maintain_\w+', RULES.read_text()))
    missing = [name for name in used if not prometheus.values(name)]
    ok('the maintainer writes the metrics that they use', used and not missing, missing)
    broken = [rule for rule in prometheus.rules() if rule['health'] != 'ok']
    ok('Prometheus evaluates them all', not broken, broken)


def healthy(team, prometheus):
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    team.at('ben', 'sign', '--key', 'release')
    done = maintain(team)
    if done.returncode:
        raise RuntimeError(said(done))
    for expected in (('Vaults that may fail', 1), ('Unavailable items', 0), ('Items in no backup', 0),
                     ('Items by status', 1), ('Copies in each vault', 1), ("The maintainer's failing steps", 0),
                     ('Age of the last good backup', 0, 3600), ("Age of the maintainer's last pass", 0, 3600),
                     ('Requests on keys', 0.001, math.inf), ('Refused and late requests', 0.001, math.inf)):
        prometheus.shows(*expected)
    ok('a healthy deployment raises no alert', until(lambda: not prometheus.alerts()), prometheus.alerts())


def failing_upload(team, prometheus):
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'later')
    maintain(team, '--after', 'false')
    prometheus.raises('a failing upload', 'UploadFailing')
    prometheus.shows('Items in no backup', 1)
    prometheus.shows("The maintainer's failing steps", 1)
    for title, queries in PANELS.items():
        results = [prometheus.values(query) for query in queries]
        ok(f'each query of "{title}" has data', all(r and all(map(math.isfinite, r)) for r in results), results)


def outage(team, prometheus):
    team.hosts[0].kill()
    maintain(team)
    prometheus.raises('a stopped vault', 'Down', 'WitnessLagging', 'KeysDegraded', 'BackupFailing')
    prometheus.shows('Vaults serving', 3)
    prometheus.shows('Vaults that may fail', 0)
    prometheus.shows('Failing witnesses', 1)
    team.hosts[1].kill()
    maintain(team)
    prometheus.raises('a second one', 'WitnessQuorumMissing', 'KeysUnavailable')
    prometheus.shows('Vaults serving', 0)
    prometheus.shows('Unavailable items', 2)


def test():
    team = Reference()
    prometheus = monitor(team)
    healthy(team, prometheus)
    check_rules(prometheus)
    failing_upload(team, prometheus)
    outage(team, prometheus)


play(test, end)
