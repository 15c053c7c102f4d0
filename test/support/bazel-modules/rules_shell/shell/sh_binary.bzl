"""Bazel's own tools declare scripts with this rule, and the tests run none of them."""

def sh_binary(name, srcs = [], **_):
    native.filegroup(name = name, srcs = srcs, visibility = ["//visibility:public"])
