import { compareUnittest } from './compare-unittest.ts';

compareUnittest('all outcomes of unittest', {
  ends: 'failed',
  files: {
    'shop.py': 'TAX = 1',
    'test_a.py': `import shop, unittest
seen = []
class A(unittest.TestCase):
    def test_1_leaves_state(self): seen.append(1)
    def test_2_needs_state(self): self.assertTrue(seen)
    def test_3_suffers_from_state(self): self.assertFalse(seen)
    def test_suffers_from_import(self): self.assertEqual(shop.TAX, 1)
    def test_subtests(self):
        for n in (0, 1):
            with self.subTest(n=n): self.assertTrue(n)
    @unittest.expectedFailure
    def test_expected(self): self.fail()
    @unittest.expectedFailure
    def test_unexpected(self): pass
    def test_skipped(self): self.skipTest("later")`,
    'test_b.py': `import shop, unittest
shop.TAX = 2
class B(unittest.TestCase):
    def check(self): pass
    def test_loaded(self): self.assertEqual(shop.TAX, 3)
    def test_not_loaded(self): self.fail()
class Suite(unittest.TestSuite):
    def run(self, result):
        shop.TAX = 3
        return super().run(result)
def load_tests(loader, tests, pattern): return Suite([B("test_loaded")])`,
    'test_broken.py': 'import missing',
    'test_unwanted.py': 'import unittest\nraise unittest.SkipTest("not here")',
  },
});
