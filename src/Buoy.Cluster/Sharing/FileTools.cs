using Buoy.Agents;
using Buoy.Linux;

namespace Buoy.Cluster.Sharing;

/// <summary>Runs the balancer's check and diff(1), and waits for them. For <see cref="FileWorker"/>'s thread.</summary>
internal sealed class FileTools(string runFolder)
{
    private const string DiffProgram = "/usr/bin/diff";

    /// <summary>The files that a configuration names, as far as it could be read, and what is wrong with it.</summary>
    /// <param name="staging">Files that stand in for the real ones. Then ports and directories are checked too.</param>
    public (FileList Files, string? Problem) Check(
        BalancerSetup setup, string? staging = null, bool refusesDamagedPem = false)
    {
        string list = Path.Combine(runFolder, "files.list");
        File.Delete(list);
        var (code, output) = Run(setup.Command[0], [.. setup.Command.Skip(1), "-c", .. setup.Arguments],
        [
            $"{NamedFiles.ListVariable}={list}",
            $"{DamagedPem.Variable}={(refusesDamagedPem ? DamagedPem.Refuse : DamagedPem.Accept)}",
            .. staging is null ? [] : (string[])[$"{NamedFiles.StagingVariable}={staging}", "BUOY_CHECK_START=1"],
        ]);
        string? problem = code == 0 ? null : BalancerSetup.Reason(output);
        return (FileList.Read(list) ?? throw new IOException(problem ?? $"{list} was not written"), problem);
    }

    /// <summary>A unified diff; null: this machine has no diff(1).</summary>
    public string? Diff(string file, string label, string other, string otherLabel) => !File.Exists(DiffProgram) ? null
        : Run(DiffProgram, ["-uN", "--label", label, "--label", otherLabel, "--", file, other], []).Output;

    private (int Code, string Output) Run(string program, IReadOnlyList<string> arguments, string[] variables) =>
        BlockingRun.Wait(Path.Combine(runFolder, "files.out"), program, arguments, variables);
}
