import { expect, test } from 'vitest';
import { detectGoogleTest } from '../../../../node/test-runs/frameworks/googletest.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';
import { casesOf, frameworkFor, openSuite, recorded, requestFor, succeeds } from './open-suite.ts';

const SOURCE = `#include <gtest/gtest.h>
TEST(A, Ok) { printf("no newline"); }
TEST(A, Skip) { GTEST_SKIP(); }
TEST(A, DISABLED_Off) {}
TEST(A, Exit) { exit(0); }
TEST(A, Excluded) {}
struct P : testing::TestWithParam<int> {};
TEST_P(P, One) { EXPECT_EQ(GetParam(), 1); }
INSTANTIATE_TEST_SUITE_P(N, P, testing::Values(1, 2));
struct S : testing::Test { static void TearDownTestSuite() { FAIL() << "in the hook"; } };
TEST_F(S, Hook) {}`;

test('runs the selected tests of a real program', { timeout: 300_000 }, async ({ skip }) => {
  skip(!succeeds('test -f "$(c++ -print-file-name=libgtest_main.a)"'), 'GoogleTest is not installed');
  const { path } = await projectFolder({ 't.cc': SOURCE });
  expect(succeeds(`cd '${path}' && c++ t.cc -lgtest_main -lgtest -pthread -o t`)).toBe(true);
  expect(await detectGoogleTest(requestFor('./t', path))).toMatchObject({ installed: ['t'] });
  const { ids, run } = await openSuite(detectGoogleTest, './t --gtest_brief=1 --gtest_filter=-*Excluded', path);
  expect(ids).toEqual(['A.Ok', 'A.Skip', 'A.DISABLED_Off', 'A.Exit', 'S.Hook', 'N/P.One/0', 'N/P.One/1']);
  expect(casesOf(await run(/Ok|Skip|Off/))).toEqual(['A#DISABLED_Off skipped', 'A#Ok passed', 'A#Skip skipped']);
  expect(casesOf(await run(/Ok|Exit|Hook/))).toEqual(['A#Ok passed', 'A#Exit failed']);
  const failed = await run(/Hook|One/);
  expect(casesOf(failed)).toEqual(['S#Hook passed', 'N/P#One/0 passed', 'N/P#One/1 failed']);
  expect(failed.error).toContain('in the hook');
});

test('ignores other programs', async () => {
  const { path } = await projectFolder({ other: 'echo' });
  for (const command of ['./other', './missing', 'make'])
    expect(await detectGoogleTest(requestFor(command, path))).toBeNull();
});

test('finds the first suite after output without a line break', async () => {
  const gtest = await frameworkFor(detectGoogleTest, './t --gtest_filter=*');
  const list = 'starting... A.\n  Ok\nT/0.  # TypeParam = a b.\n  One\n  Two  # GetParam() = the end.\n';
  expect((await gtest.readList(await recorded(0, { list }))).map(({ id }) => id)).toEqual([
    'A.Ok',
    'T/0.One',
    'T/0.Two',
  ]);
});
