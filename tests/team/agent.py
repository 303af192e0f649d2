#!/usr/bin/python3
"""The agent in the folders of a creator and a user, without options. TAP."""
from desks import Agent, change, end, found, holders, join, ok, play, policy_of, until


def test():
    found()
    change('add', '--role', 'creator', join('dev'))
    change('add', join('job'))
    agent = Agent('creator', '--dir', 'dev')
    made = agent.put('keys/orders', type='aes256-gcm96')
    sealed = agent.put('encrypt/orders', plaintext='aGk=')[1]
    opened = agent.put('decrypt/orders', ciphertext=sealed.get('ciphertext'))[1]
    ok("a creator's agent makes a key and uses it", opened.get('plaintext') == 'aGk=', made, sealed, opened)
    principals = policy_of('orders')['principals']
    ok("the key has the team's default policy and replicas", principals['owner']['team']['kind'] == 'team'
       and list(principals['clients']) == ['dev'] and len(holders('orders')) == 3, principals)
    user = Agent('user', '--dir', 'job')
    ok("a user's agent neither makes a key nor uses that one",
       user.put('keys/other', type='aes256-gcm96')[0] == 403
       and user.put('decrypt/orders', ciphertext=sealed['ciphertext'])[0] >= 400 and user.stop())
    change('remove', 'dev')
    ok('a running agent loses the key when its member leaves',
       until(lambda: agent.put('decrypt/orders', ciphertext=sealed['ciphertext'])[0] == 403) and agent.stop())


play(test, end)
