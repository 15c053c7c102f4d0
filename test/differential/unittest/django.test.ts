import { compareUnittest } from './compare-unittest.ts';

const DJANGO_TESTS = `import os, django.db, django.test
from django.contrib.auth.models import Group
class A(django.test.TransactionTestCase):
    def test_flushes(self): os.environ["FLUSHED"] = "1"
class B(django.test.TestCase):
    def test_precedes_flushes(self): assert "FLUSHED" not in os.environ
    def test_planted(self): self.assertEqual(Group.objects.count(), 1)
    def test_own_database(self):
        worker = os.environ.get("QUORATE_TEST_WORKER")
        assert django.db.connection.settings_dict["NAME"] == ("t_gw%d" % (int(worker) - 1) if worker else "t")`;

compareUnittest(
  'the order and the databases of Django',
  {
    ends: 'failed',
    files: {
      'settings.py': `INSTALLED_APPS = ["django.contrib.auth", "django.contrib.contenttypes"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "real", "TEST": {"NAME": "t"}}}`,
      'test_a.py': DJANGO_TESTS,
      'test_b.py': DJANGO_TESTS,
      'test_c.py': DJANGO_TESTS,
    },
  },
  ['django', 'test', '--settings=settings'],
);
