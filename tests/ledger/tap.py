"""What a test in Python prints."""


class Tap:
    def __init__(self):
        self.count = self.failed = 0

    def check(self, good, what, why=''):
        assert isinstance(what, str) and what, "the condition comes first"
        self.count += 1
        self.failed += not good
        print(f'{"ok" if good else "not ok"} {self.count} - {what}' + (f'\n# {why}' if why and not good else ''), flush=True)

    def end(self):
        """The exit status."""
        print(f'1..{self.count}')
        return int(self.failed > 0 or not self.count)
