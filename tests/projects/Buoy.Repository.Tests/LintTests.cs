using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// Shell and Python files pass shellcheck and pyflakes. <c>unlinted.txt</c> names those from before that rule.
/// </summary>
public sealed partial class LintTests
{
    /// <summary>The length of <c>unlinted.txt</c>. It is never raised.</summary>
    private const int MostUnlinted = 90;

    private const string Shell = "shellcheck", Python = "pyflakes3";

    [Theory]
    [InlineData(Shell)]
    [InlineData(Python)]
    public void Scripts_ThatAreNotListed_PassTheirLinter(string linter)
    {
        string findings = Lint(SharedData.Repository, linter, RepositoryFiles.List("unlinted.txt"));
        Assert.True(findings.Length == 0, findings);
    }

    [Fact]
    public void Unlinted_OnlyShrinks()
    {
        string[] listed = RepositoryFiles.List("unlinted.txt");
        Assert.Equal([], listed.Where(static f => Path.Combine(SharedData.Repository, f) is var path
            && (!File.Exists(path) || LinterOf(path) is null)).Select(static f => $"take {f} out of unlinted.txt"));
        Assert.True(listed.Length <= MostUnlinted, "unlinted.txt has grown: fix the new script instead");
    }

    [Theory]
    [InlineData(Shell, "new.sh", "#!/bin/sh\necho $1\n", "SC2086")]
    [InlineData(Shell, ".ci/new", "#!/usr/bin/env bash\necho $1\n", "SC2086")]
    [InlineData(Python, "new.py", "import os\n", "imported but unused")]
    [InlineData(Python, "tools/new", "#!/usr/bin/python3 -u\nprint(nothing)\n", "undefined name")]
    public void Lint_OfAFaultyScript_FindsItUnlessItIsListed(string linter, string file, string text, string finding)
    {
        string root = Directory.CreateTempSubdirectory("buoy-lint-").FullName;
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(root, file))!);
            File.WriteAllText(Path.Combine(root, file), text);
            Assert.Contains(finding, Lint(root, linter, []), StringComparison.Ordinal);
            Assert.Empty(Lint(root, linter, [file]));
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    /// <summary>What the linter finds; empty where it is content.</summary>
    private static string Lint(string root, string linter, string[] unlinted)
    {
        string program = SharedData.RequireProgram(linter);
        string[] files = [.. RepositoryFiles.Below(root).Except(unlinted)
            .Where(f => LinterOf(Path.Combine(root, f)) == linter).Select(static f => "./" + f)];
        if (files.Length == 0)
        {
            return "";
        }

        // Settings in somebody's home directory must not change the verdict.
        string[] options = linter == Shell ? ["-x", "--norc", "--source-path=SCRIPTDIR", "--format=gcc"] : [];
        using var process = Process.Start(new ProcessStartInfo(program, [.. options, .. files])
        {
            WorkingDirectory = root, RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["SHELLCHECK_OPTS"] = "", ["LC_ALL"] = "C.UTF-8" },
        })!;
        var errors = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return process.ExitCode == 0 ? "" : $"{linter} exits with {process.ExitCode}:\n{output}{errors.Result}";
    }

    private static string? LinterOf(string path) => Path.GetExtension(path) switch
    {
        ".sh" or ".bash" => Shell,
        ".py" => Python,
        _ => Shebang().Match(Beginning(path)) is { Success: true } m ? m.Groups["python"].Success ? Python : Shell
            : null,
    };

    private static string Beginning(string path)
    {
        using var file = File.OpenText(path);
        char[] first = new char[100];
        return new string(first, 0, file.ReadBlock(first));
    }

    [GeneratedRegex(@"\A#!.*[/ ]((ba|da|k)?sh|(?<python>python[0-9.]*))\s")]
    private static partial Regex Shebang();
}
