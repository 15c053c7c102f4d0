load("@rules_cc//cc:defs.bzl", "cc_binary", "cc_library", "cc_test")
load("//:many.bzl", "many")
load("//:script_test.bzl", "script_test")

exports_files(["greeting.txt"])

cc_library(
    name = "parts",
    srcs = glob(["parts/*.cc"]),
    hdrs = glob(["parts/*.h"]),
)

cc_binary(
    name = "sum",
    srcs = [
        "sum.cc",
        ":generated",
    ],
    deps = [":parts"],
)

genrule(
    name = "generated",
    srcs = ["greeting.txt"],
    outs = ["greeting.h"],
    cmd = "echo \"#define GREETING \\\"$$(cat $<)\\\"\" > $@",
)

genrule(
    name = "report",
    outs = ["reports/deep/report.txt"],
    cmd = "$(location :sum) > $@",
    tools = [":sum"],
)

cc_test(
    name = "parts_test",
    size = "small",
    srcs = ["tests/parts_test.cc"],
    deps = [":parts"],
)

script_test(
    name = "sleeps",
    size = "small",
    script = "sleep 600",
    tags = ["manual"],
)

genrule(
    name = "fails",
    outs = ["fails.txt"],
    cmd = "echo this went wrong >&2; exit 3",
    tags = ["manual"],
)

genrule(
    name = "endless",
    outs = ["endless.txt"],
    cmd = "sleep 600; touch $@",
    tags = ["manual"],
)

many(
    name = "many",
    count = 60,
)
