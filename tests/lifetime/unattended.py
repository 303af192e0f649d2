#!/usr/bin/python3
"""Runs unattended_year.py under the simulator, and then the packaged alerts on its metrics.

usage: unattended.py SCENARIO
promtool is a Go program, which the simulator cannot run. TAP."""
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

SCENARIO, HERE = os.path.abspath(sys.argv[1]), Path(__file__).resolve().parent
from harness.agents import isolate, ok, play, run, skip, write  # noqa: E402

RULES = HERE.parents[1] / 'packaging/prometheus/pleiad.rules.yml'
SERVICES = 'host-1', 'host-2', 'host-3', 'host-4', 'maintainer', 'agent', 'pod', 'console'
MINUTES = 35  # No rule that is of interest here waits longer before it fires.


def live_through_year():
    """Reports the scenario's checks, and returns its weeks."""
    done = subprocess.run([SCENARIO, HERE / 'unattended_year.py'], capture_output=True, text=True)
    for failed, name, detail in re.findall(r'^(not )?ok \d+ - (.*)((?:\n#  .*)*)', done.stdout, re.M):
        ok(name, not failed, detail)
    ok('the simulation ends well', done.returncode == 0, done.stderr)
    return [json.loads(week) for week in re.findall(r'^# week (.*)', done.stdout, re.M)]


def series_of(week):
    """promtool's clock starts at 0, so times become relative. Those of past events keep their age."""
    watched = set(re.findall(r'pleiad_\w+', RULES.read_text()))
    for instance, metrics in week['metrics'].items():
        for series, value in metrics.items():
            name, _, labels = series.rstrip('}').partition('{')
            is_time = name.endswith('_timestamp_seconds')
            start, step = round(float(value) - week['now'] * is_time), 60 * (is_time and '_expiry_' not in name)
            if name in watched and not re.match('pleiad_(disk|memory)', name):  # Those are the test machine's.
                yield {'series': f'{name}{{job="pleiad",instance="{instance}",{labels}}}',
                       'values': f'{start}+{step}x{MINUTES}'}


def expect(name, weeks, selector, alerts):
    """In each of these weeks, exactly these pairs of an alert and an instance fire."""
    query = {'expr': f'count by (alertname, instance) (ALERTS{{alertstate="firing",{selector}}})',
             'eval_time': f'{MINUTES}m',
             'exp_samples': [{'labels': f'{{alertname="{alert}",instance="{instance}"}}', 'value': 1}
                             for alert, instance in alerts]}
    tests = [{'name': f'day {week["day"]}', 'interval': '1m', 'input_series': list(series_of(week)),
              'promql_expr_test': [query]} for week in weeks]
    write('alerts.json', json.dumps({'rule_files': [str(RULES)], 'evaluation_interval': '5m', 'tests': tests}))
    done = run('promtool', 'test', 'rules', 'alerts.json')
    ok(name, weeks and done.returncode == 0, done.stdout, done.stderr)


def test():
    if not isolate():
        return skip('the year', 'no network of its own can be made here')
    weeks = live_through_year()
    if not shutil.which('promtool'):
        return skip('the alerts', 'there is no promtool on PATH')
    away = [week for week in weeks if not week['vendor']]
    expect('no alert fires while the vendor serves', weeks[:weeks.index(away[0])], '', [])
    expect('the first week without the vendor raises an alert on each service', away[:1],
           'alertname="PleiadCollateralNotRenewed"', [('PleiadCollateralNotRenewed', service) for service in SERVICES])
    last_good_day = max(week['day'] for week in away if week['works'])
    expect("a week before the last day on which everything works, each service's collateral raises an alert",
           [week for week in away if week['day'] == last_good_day - 7], 'alertname="PleiadCollateralExpiring"',
           [('PleiadCollateralExpiring', service) for service in SERVICES])
    expect('a certificate that nobody has renewed raises one too, and a renewed one does not',
           [week for week in away if week['day'] == last_good_day - 7], 'alertname="PleiadCertificateExpiring"',
           [('PleiadCertificateExpiring', 'console')])


play(test, lambda: None)
