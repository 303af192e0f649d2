"""Requests that Vault and the agent must answer alike. `secret` and `strict` have version 2, and `old` version 1."""
import json
import re

PATCH = {'Content-Type': 'application/merge-patch+json'}
NUMBERS = '{"data":{"big":123456789012345678901234567890,"tenth":0.1,"e":1.50E+3,"z":-0,"s":"a\\u0000b\\"\\\\é😀<"}}'
REQUESTS = [
    # An unused path.
    ('GET', 'secret/data/a'), ('GET', 'secret/metadata/a'), ('LIST', 'secret/metadata'), ('GET', 'secret/config'),
    ('DELETE', 'secret/data/a'), ('DELETE', 'secret/metadata/a'), ('GET', 'secret/subkeys/a'),
    *[('POST', f'secret/{route}/a', {'versions': [1]}) for route in ('delete', 'undelete', 'destroy')],
    ('PATCH', 'secret/data/a', {'data': {'x': 1}}, PATCH), ('PATCH', 'secret/metadata/a', {'max_versions': 1}, PATCH),
    ('POST', 'secret/data/a', {'data': {'x': 1}, 'options': {'cas': 1}}), ('LIST', 'secret/metadata'),
    # Versions and check-and-set.
    ('POST', 'secret/data/a', {'data': {'x': 'one'}, 'options': {'cas': 0}}),
    ('POST', 'secret/data/a', {'data': {'x': 'lost'}, 'options': {'cas': 0}}),
    ('PUT', 'secret/data/a', {'data': {'x': 'two', 'y': {'z': [1, None], 'w': {'v': True}, 'e': {}}, 'n': None},
                              'options': {'cas': '1'}}),
    ('GET', 'secret/data/a'), ('GET', 'secret/data/a?version=1'), ('GET', 'secret/data/a?version=0'),
    ('GET', 'secret/data/a?version=3'), ('GET', 'secret/data/a?version=-1'), ('GET', 'secret/data/a?version=x'),
    ('GET', 'secret/subkeys/a'), ('GET', 'secret/subkeys/a?depth=1'), ('GET', 'secret/subkeys/a?depth=2'),
    ('GET', 'secret/subkeys/a?version=1'),
    # Patches.
    ('PATCH', 'secret/data/a', {'data': {'x': None, 'y': {'w': 5, 'q': {'r': None, 's': 1}}}}, PATCH),
    ('GET', 'secret/data/a'),
    ('PATCH', 'secret/data/a', {'data': {'x': 1}, 'options': {'cas': 2}}, PATCH),
    ('PATCH', 'secret/data/a', {'data': {'x': 1}}), ('PATCH', 'secret/data/a', {}, PATCH),
    # Deleting, undeleting and destroying.
    ('DELETE', 'secret/data/a'), ('GET', 'secret/data/a'), ('GET', 'secret/subkeys/a'),
    ('PATCH', 'secret/data/a', {'data': {'x': 1}}, PATCH),
    ('POST', 'secret/delete/a', {'versions': [1, 9]}), ('POST', 'secret/destroy/a', {'versions': ['1', '2']}),
    ('GET', 'secret/data/a?version=2'), ('POST', 'secret/delete/a', {'versions': 2}), ('GET', 'secret/metadata/a'),
    ('POST', 'secret/undelete/a', {'versions': [1, 2, 3]}), ('GET', 'secret/data/a'), ('GET', 'secret/metadata/a'),
    ('POST', 'secret/delete/a', {'versions': '3'}), ('GET', 'secret/data/a'),
    *[('POST', f'secret/{route}/a', {}) for route in ('delete', 'undelete', 'destroy')],
    ('POST', 'secret/destroy/a', {'versions': ['x']}),
    # Metadata and max_versions.
    ('POST', 'secret/metadata/a', {'max_versions': 2, 'custom_metadata': {'owner': 'ann', 'n': 5}}),
    ('GET', 'secret/metadata/a'), ('POST', 'secret/data/a', {'data': {}}), ('GET', 'secret/metadata/a'),
    ('GET', 'secret/data/a'), ('GET', 'secret/data/a?version=2'),
    ('PATCH', 'secret/metadata/a', {'cas_required': True, 'custom_metadata': {'n': None, 'team': 'web'}}, PATCH),
    ('POST', 'secret/data/a', {'data': {'x': 1}}), ('PATCH', 'secret/data/a', {'data': {'x': 1}}, PATCH),
    ('POST', 'secret/metadata/a', {'delete_version_after': '90m'}),
    ('POST', 'secret/data/a', {'data': {'x': 1}, 'options': {'cas': 4}}), ('GET', 'secret/data/a'),
    ('GET', 'secret/metadata/a'), ('POST', 'secret/metadata/a', {'custom_metadata': {}}), ('GET', 'secret/data/a'),
    *[('POST', 'secret/metadata/a', body) for body in (
        {'custom_metadata': {'k': ''}}, {'custom_metadata': {'k': 'v' * 513}}, {'custom_metadata': {'k' * 129: 'v'}},
        {'custom_metadata': {str(i): 'v' for i in range(65)}}, {'custom_metadata': {'k': 'a\nb'}},
        {'custom_metadata': {'k': {}}}, {'max_versions': 'x'}, {'delete_version_after': 'soon'})],
    ('POST', 'secret/metadata/empty', {}), ('GET', 'secret/metadata/empty'),
    ('POST', 'secret/metadata/empty', {'max_versions': 3}), ('GET', 'secret/metadata/empty'),
    ('GET', 'secret/data/empty'), ('PATCH', 'secret/data/empty', {'data': {'x': 1}}, PATCH),
    # Listing, and names.
    ('POST', 'secret/data/a/b/c', NUMBERS), ('GET', 'secret/data/a/b/c'),
    ('POST', 'secret/data/a/caf%C3%A9%20a+b,%25', {'data': {'x': 1}}), ('LIST', 'secret/metadata/'),
    ('GET', 'secret/metadata/a?list=true'), ('LIST', 'secret/metadata/a/b/'), ('LIST', 'secret/metadata/a/b/c'),
    ('DELETE', 'secret/metadata/a'), ('LIST', 'secret/metadata'), ('GET', 'secret/metadata/a'),
    ('POST', 'secret/data/a', {'data': {'x': 'again'}, 'options': {'cas': 0}}), ('GET', 'secret/data/a'),
    # Malformed requests.
    ('POST', 'secret/data/b', {'x': 1}), ('POST', 'secret/data/b', {'data': 'text'}),
    ('POST', 'secret/data/b', {'data': {}, 'options': {'cas': 'x'}}), ('POST', 'secret/data/b/', {'data': {}}),
    ('GET', 'secret/a'), ('POST', 'secret/a', {'x': 1}), ('LIST', 'secret/data/a'), ('GET', 'secret/destroy/a'),
    # Ten versions are kept by default.
    *[('POST', 'secret/data/ten', {'data': {'n': n}}) for n in range(10)], ('GET', 'secret/metadata/ten'),
    ('POST', 'secret/data/ten', {'data': {}}), ('GET', 'secret/metadata/ten'),
    # The settings of a mount.
    ('POST', 'strict/config', {'max_versions': 1, 'cas_required': True, 'delete_version_after': '1h'}),
    ('GET', 'strict/config'), ('POST', 'strict/data/a', {'data': {'x': 1}}),
    ('POST', 'strict/metadata/a', {'cas_required': False, 'delete_version_after': 7200}),
    *[('POST', 'strict/data/a', {'data': {'x': n}, 'options': {'cas': n}}) for n in range(2)],
    ('GET', 'strict/metadata/a'), ('POST', 'strict/metadata/a', {'max_versions': 2}),
    ('POST', 'strict/data/a', {'data': {'x': 2}, 'options': {'cas': 2}}), ('DELETE', 'strict/data/a'),
    ('GET', 'strict/data/a'), ('POST', 'strict/undelete/a', {'versions': [3]}), ('GET', 'strict/metadata/a'),
    ('POST', 'strict/config', {'cas_required': False, 'max_versions': 3}), ('POST', 'strict/data/a', {'data': {}}),
    ('GET', 'strict/metadata/a'), ('GET', 'strict/config'), ('LIST', 'strict/metadata'),
    # Version 1.
    ('GET', 'old/a'), ('LIST', 'old'), ('DELETE', 'old/a'), ('POST', 'old/a', {}), ('POST', 'old/a', {'x': 'one'}),
    ('GET', 'old/a'), ('PUT', 'old/a', {'y': [1, 2], 'ttl': '1h'}), ('GET', 'old/a'),
    ('POST', 'old/data/b', NUMBERS), ('GET', 'old/data/b'), ('LIST', 'old/'), ('GET', 'old/data?list=true'),
    ('PATCH', 'old/a', {'x': 1}, PATCH), ('POST', 'old/a/', {'x': 1}), ('DELETE', 'old/a'), ('GET', 'old/a'),
    ('LIST', 'old'),
]
# Vault's own words, which programs look for.
MESSAGES = ('check-and-set parameter did not match the current version',
            'check-and-set parameter required for this call', 'no data provided', 'missing data fields',
            'unsupported operation')
TIME = re.compile(r'\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z')


def comparable(value):
    """Times become alike. Who made a change is left out, since the agent records that in its log."""
    if isinstance(value, dict):
        return {k: comparable(v) for k, v in value.items() if k not in ('created_by', 'deleted_by', 'last_updated_by')}
    return 'TIME' if isinstance(value, str) and TIME.fullmatch(value) else value


def answers(send):
    """send(method, path, body, headers) returns a status and a text."""
    for method, path, *more in REQUESTS:
        body = None if not more else more[0] if isinstance(more[0], str) else json.dumps(more[0])
        status, text = send(method, '/v1/' + path, body and body.encode(), more[1] if more[1:] else {})
        response = json.loads(text or '{}', parse_int=float)
        answer = {'request': f'{method} {path}', 'status': status}
        # Vault answers a wrong route with a warning, and the agent with an error.
        if 'errors' in response and (status != 404 or not response['errors']):
            answer['errors'] = [next((m for m in MESSAGES if m in error), 'TEXT') for error in response['errors']]
        if response.get('data') is not None:
            answer.update(data=comparable(response['data']), lease_duration=response['lease_duration'])
        yield answer
