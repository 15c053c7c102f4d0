"""As much of the rules for C++ as the workspace of the tests needs, with the compiler of the machine."""

_Library = provider(fields = ["headers", "objects"])

def _compile(ctx):
    libraries = [dep[_Library] for dep in ctx.attr.deps]
    headers = [file for file in ctx.files.srcs + ctx.files.hdrs if file.extension == "h"]
    headers += [header for library in libraries for header in library.headers]
    objects = []
    for source in [file for file in ctx.files.srcs if file.extension == "cc"]:
        output = ctx.actions.declare_file("_objs/%s/%s.o" % (ctx.label.name, source.basename))
        _gcc(ctx, "CppCompile", ["-iquote", ".", "-iquote", ctx.bin_dir.path, "-c", source.path], [source] + headers, output)
        objects.append(output)
    return _Library(headers = headers, objects = objects + [file for library in libraries for file in library.objects])

def _gcc(ctx, mnemonic, arguments, inputs, output):
    ctx.actions.run(
        executable = "/usr/bin/gcc",
        arguments = arguments + ["-o", output.path],
        inputs = inputs,
        outputs = [output],
        mnemonic = mnemonic,
        use_default_shell_env = True,
    )

def _library(ctx):
    library = _compile(ctx)
    return [library, DefaultInfo(files = depset(library.objects))]

def _program(ctx):
    objects = _compile(ctx).objects
    program = ctx.actions.declare_file(ctx.label.name)
    _gcc(ctx, "CppLink", [file.path for file in objects] + ["-lstdc++"], objects, program)
    return DefaultInfo(executable = program)

_ATTRIBUTES = {
    "srcs": attr.label_list(allow_files = True),
    "hdrs": attr.label_list(allow_files = True),
    "deps": attr.label_list(providers = [_Library]),
}

cc_library = rule(_library, attrs = _ATTRIBUTES)
cc_binary = rule(_program, attrs = _ATTRIBUTES, executable = True)
cc_test = rule(_program, attrs = _ATTRIBUTES, test = True)
