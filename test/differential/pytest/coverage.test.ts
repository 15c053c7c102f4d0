import { comparePytest } from './pytest-suites.ts';

const CART = {
  'cart.py': 'def add(a):\n    if a:\n        return 1\n    return 2\ndef refund():\n    return 3\n',
  'test_a.py': 'import cart\ndef test_a(): cart.add(0)',
  'test_b.py': 'import cart\ndef test_b(): cart.add(1)',
};

// 7 of 8 statements and branches are covered.
comparePytest('coverage that reaches its threshold only when it is merged', ['pytest_cov'], {
  args: ['--cov=cart', '--cov-branch', '--cov-fail-under=87'],
  ends: 'passed',
  files: CART,
});

comparePytest('coverage below the threshold of its configuration', ['pytest_cov'], {
  args: ['--cov=cart'],
  ends: 'failed',
  files: { ...CART, '.coveragerc': '[run]\nbranch = true\n[report]\nfail_under = 88\nprecision = 1' },
});
