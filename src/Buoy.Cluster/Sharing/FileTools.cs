using Buoy.Agents;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Cluster.Sharing;

/// <summary>Runs the balancer's check and diff(1), and waits for them. For <see cref="FileWorker"/>'s thread.</summary>
internal sealed class FileTools(string runFolder)
{
    private const string DiffProgram = "/usr/bin/diff";

    private (string Terms, FileList Files)? _lastValid;

    private string ListPath => Path.Combine(runFolder, "files.list");

    /// <summary>
    /// The files that a configuration names, as far as it could be read, and what is wrong with it. An apply asks four
    /// times, and large files take seconds, so a good result is kept until one of them changes.
    /// </summary>
    public (FileList Files, string? Problem) Check(BalancerSetup setup)
    {
        string terms = string.Join('\0', setup.Arguments.Concat(BalancerSetup.Variables));
        if (_lastValid is { } last && last.Terms == terms && last.Files.IsCurrent)
        {
            return (last.Files, null);
        }

        var (code, output) = RunCheck(setup, []);
        string? problem = code == 0 ? null : BalancerSetup.Reason(output);
        var files = FileList.Read(ListPath) ?? throw new IOException(problem ?? $"{ListPath} was not written");
        _lastValid = problem is null ? (terms, files) : null;
        return (files, problem);
    }

    /// <summary>Also checks ports and directories. Throws <see cref="IOException"/>, or returns the check's lines.
    /// </summary>
    /// <param name="staging">Files that stand in for the real ones.</param>
    /// <param name="variables">Further ones for the check, as NAME=VALUE.</param>
    public string[] CheckStart(BalancerSetup setup, string staging, IEnumerable<string> variables)
    {
        string list = Path.Combine(runFolder, "certificates.list");
        File.Delete(list);
        var (code, output) = RunCheck(setup,
            [$"{NamedFiles.StagingVariable}={staging}", "BUOY_CHECK_START=1", $"{TlsOffer.Variable}={list}",
                .. variables]);
        string[] offers = File.Exists(list) ? [TlsOffer.LineOf(File.ReadAllBytes(list))] : [];
        File.Delete(list);
        return code == 0 ? [.. output.Split('\n'), .. offers] : throw new IOException(BalancerSetup.Reason(output));
    }

    /// <summary>A unified diff; null: this machine has no diff(1).</summary>
    public string? Diff(string file, string label, string other, string otherLabel) => !File.Exists(DiffProgram) ? null
        : Run(DiffProgram, ["-uN", "--label", label, "--label", otherLabel, "--", file, other], []).Output;

    private (int Code, string Output) RunCheck(BalancerSetup setup, string[] variables)
    {
        File.Delete(ListPath);
        return Run(setup.Command[0], [.. setup.Command.Skip(1), "-c", .. setup.Arguments],
            [$"{NamedFiles.ListVariable}={ListPath}", .. variables]);
    }

    private (int Code, string Output) Run(string program, IReadOnlyList<string> arguments, string[] variables) =>
        BlockingRun.Wait(Path.Combine(runFolder, "files.out"), program, arguments, variables);
}
