using Buoy.Agents;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Runs the balancer's check and diff(1), and waits for them. For <see cref="FileWorker"/>'s thread.</summary>
internal sealed class FileTools(string runDirectory)
{
    private const string DiffProgram = "/usr/bin/diff";

    private (string Terms, FileList Files)? _lastValid;
    private PassedStart? _lastStart;

    /// <summary>The variables of <see cref="_lastStart"/>, while it waits for the stage that it was made for.</summary>
    private string[]? _ahead;

    /// <param name="Changes">Identifies the files that stood in for the real ones. Empty: there were none.</param>
    private sealed record PassedStart(string Terms, string Changes, FileList Files, string[] Lines, long At);

    private string ListPath => Path.Combine(runDirectory, "files.list");

    /// <summary>
    /// The files that a configuration names, as far as it could be read, and what is wrong with it. An apply asks four
    /// times, and large files take seconds, so a good result is kept until one of them changes.
    /// </summary>
    public (FileList Files, string? Problem) Check(BalancerSetup setup)
    {
        if (KnownValid(setup) is { } known)
        {
            return (known, null);
        }

        string settings = TermsOf(setup);
        var (code, output) = RunCheck(setup, []);
        string? problem = code == 0 ? null : BalancerSetup.Reason(output);
        var files = FileList.Read(ListPath) ?? throw new IOException(problem ?? $"{ListPath} was not written");
        _lastValid = problem is null ? (settings, files) : null;
        return (files, problem);
    }

    /// <summary>A balancer has just loaded these files, which says more than a check.</summary>
    public void NoteValid(BalancerSetup setup, FileList files) => _lastValid = (TermsOf(setup), files);

    /// <summary>
    /// The node that packs its files for an apply needs their list now, and the check of a start in the stage. One run
    /// gives both. If it fails, each step runs its own check and reports what that finds.
    /// </summary>
    public void CheckAhead(BalancerSetup setup, string[] variables)
    {
        _ahead = null;
        if (KnownValid(setup) is null && RunStartCheck(setup, "", variables).Code == 0 && _lastStart is { } passed)
        {
            _lastValid = (passed.Terms, passed.Files);
            _ahead = variables;
        }
    }

    /// <summary>Also checks ports and directories. Throws <see cref="IOException"/>, or returns the check's lines.
    /// </summary>
    /// <param name="staging">Files that stand in for the real ones.</param>
    /// <param name="changes">Identifies those files. Empty: there are none.</param>
    /// <param name="variables">Further ones for the check, as NAME=VALUE.</param>
    public string[] CheckStart(BalancerSetup setup, string staging, string changes, string[] variables)
    {
        bool isMade = _ahead?.SequenceEqual(variables) == true && HasPassedStart(setup, changes);
        _ahead = null;
        if (isMade)
        {
            return _lastStart!.Lines;
        }

        var (code, lines) =
            RunStartCheck(setup, changes, [$"{ReferencedFiles.StagingVariable}={staging}", .. variables]);
        return code == 0 ? lines : throw new IOException(BalancerSetup.Reason(string.Join('\n', lines)));
    }

    /// <summary>
    /// The last check of a start has passed with these changes, and no file that it read has changed since. Ports and
    /// users can change too, so it counts only for as long as one step of an apply may take.
    /// </summary>
    public bool HasPassedStart(BalancerSetup setup, string changes) => _lastStart is { } last
        && EventLoop.Now - last.At < FileExchange.TimeoutMs
        && (last.Terms, last.Changes) == (TermsOf(setup), changes) && last.Files.IsCurrent;

    /// <summary>Whether the installed files fail only because a bind line has an address besides these.</summary>
    public bool LacksAddress(BalancerSetup setup, string floatingIps)
    {
        string[] start = ["BUOY_CHECK_START=1", $"{DamagedPemSetting.Variable}={DamagedPemSetting.Accept}"];
        return RunCheck(setup, [.. start, $"BUOY_FLOATING_IPS={floatingIps}"]).Code != 0
            && RunCheck(setup, start).Code == 0;
    }

    /// <summary>A unified diff; null: this machine has no diff(1).</summary>
    public string? Diff(string file, string label, string other, string otherLabel) => !File.Exists(DiffProgram) ? null
        : Run(DiffProgram, ["-uN", "--label", label, "--label", otherLabel, "--", file, other], []).Output;

    private static string TermsOf(BalancerSetup setup) =>
        string.Join('\0', setup.Arguments.Concat(BalancerSetup.Variables));

    private FileList? KnownValid(BalancerSetup setup) =>
        _lastValid is { } last && last.Terms == TermsOf(setup) && last.Files.IsCurrent ? last.Files : null;

    private (int Code, string[] Lines) RunStartCheck(BalancerSetup setup, string changes, string[] variables)
    {
        string list = Path.Combine(runDirectory, "certificates.list"), settings = TermsOf(setup);
        _lastStart = null;
        File.Delete(list);
        var (code, output) = RunCheck(setup, ["BUOY_CHECK_START=1", $"{TlsOffer.Variable}={list}", .. variables]);
        string[] offers = code == 0 && File.Exists(list) ? [TlsOffer.LineOf(File.ReadAllBytes(list))] : [];
        string[] lines = [.. output.Split('\n'), .. offers];
        File.Delete(list);
        if (code == 0 && FileList.Read(ListPath) is { } files)
        {
            _lastStart = new PassedStart(settings, changes, files, lines, EventLoop.Now);
        }

        return (code, lines);
    }

    private (int Code, string Output) RunCheck(BalancerSetup setup, string[] variables)
    {
        File.Delete(ListPath);
        return Run(setup.Command[0], [.. setup.Command.Skip(1), "-c", .. setup.Arguments],
            [$"{ReferencedFiles.ListVariable}={ListPath}", .. variables]);
    }

    private (int Code, string Output) Run(string program, IReadOnlyList<string> arguments, string[] variables) =>
        BlockingRun.Wait(Path.Combine(runDirectory, "files.out"), program, arguments, variables);
}
