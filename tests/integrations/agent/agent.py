#!/usr/bin/python3
"""The agent in front of real vaults. Each module tests one protocol or concern; they share a constellation."""
import os

import approvals
import growth
import kms
import lost_vaults
import native
import network
import openssh
import socket_access
import transit
import transit_engine
import vault_migration
from harness.agents import Agent, end, ok, play, pleiad, read


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    agent = Agent('run', '--client-timeout', '600')
    ok('without keys the list is 404, as in Vault', agent.get('keys?list=true') == (404, {'errors': []}))
    for module in (openssh, transit, native, socket_access, approvals, growth, transit_engine, vault_migration, network,
                   kms, lost_vaults):
        module.test(agent)
    ok('SIGTERM ends the agent cleanly', agent.stop(), read(agent.log))
    ok('and removes its sockets', os.listdir(agent.dir) == ['approvals'], os.listdir(agent.dir))


play(test, end)
