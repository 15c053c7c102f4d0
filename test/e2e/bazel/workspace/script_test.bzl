"""A test that is one script. Bazel 9 has no `sh_test` of its own."""

def _script_test(ctx):
    script = ctx.actions.declare_file(ctx.label.name + ".sh")
    ctx.actions.write(script, "#!/bin/sh\n" + ctx.attr.script, is_executable = True)
    return DefaultInfo(executable = script)

script_test = rule(_script_test, attrs = {"script": attr.string()}, test = True)
