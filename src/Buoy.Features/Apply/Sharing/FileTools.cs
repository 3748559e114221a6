using Buoy.Agents;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>How a check judges files.</summary>
/// <param name="IsStrict">They are new. What has been committed must load again, despite some mistakes.</param>
/// <param name="Addresses">Those that a bind line may use although the node lacks them. Null allows any.</param>
internal sealed record CheckTerms(bool IsStrict, IReadOnlyList<string>? Addresses)
{
    public static CheckTerms Lenient { get; } = new(false, null);

    public static CheckTerms Strict(IReadOnlyList<string>? addresses) => new(true, addresses);
}

/// <param name="Problem">Null if a balancer could start.</param>
/// <param name="Files">What the loader has read, as far as it came.</param>
internal sealed record CheckResult(string? Problem, FileList Files, string[] Lines);

/// <summary>Runs the balancer's check and diff(1), and waits for them. For <see cref="FileWorker"/>'s thread.</summary>
internal sealed class FileTools(string runDirectory)
{
    private const string DiffProgram = "/usr/bin/diff";

    private (string Terms, FileList Files)? _lastValid;

    private string ListPath => Path.Combine(runDirectory, "files.list");

    /// <summary>
    /// The files that the configuration on the disk names, as far as it could be read, and what is wrong with it. Large
    /// files take seconds, so a good result is kept until one of them changes.
    /// </summary>
    public (FileList Files, string? Problem) Check(BalancerSetup setup)
    {
        string terms = string.Join('\0', setup.Arguments.Concat(BalancerSetup.Variables));
        if (_lastValid is { } last && last.Terms == terms && last.Files.IsCurrent)
        {
            return (last.Files, null);
        }

        var result = RunCheck(setup, []);
        _lastValid = result.Problem is null ? (terms, result.Files) : null;
        return (result.Files, result.Problem);
    }

    /// <summary>Also checks ports and directories.</summary>
    /// <param name="tree">The index of the files that stand in for those on the disk.</param>
    /// <param name="served">
    /// The index of those that serve now, or null. What they have already is no new mistake.
    /// </param>
    public CheckResult CheckStart(BalancerSetup setup, string tree, string? served, CheckTerms terms)
    {
        string offers = Path.Combine(runDirectory, "certificates.list");
        string servers = Path.Combine(runDirectory, "servers.list");
        List<string> variables =
        [
            $"{ServerLine.Variable}={servers}",
            "BUOY_CHECK_START=1", $"{TlsOffer.Variable}={offers}", $"{ReferencedFiles.StagingVariable}={tree}",
            $"{DamagedPemSetting.Variable}={(terms.IsStrict ? DamagedPemSetting.Refuse : DamagedPemSetting.Accept)}",
        ];
        if (terms.Addresses is { } addresses)
        {
            variables.Add($"BUOY_FLOATING_IPS={string.Join(',', addresses)}");
        }

        if (served is not null)
        {
            variables.Add($"{ReferencedFiles.ServedVariable}={served}");
        }

        File.Delete(offers);
        File.Delete(servers);
        var result = RunCheck(setup, [.. variables]);
        if (File.Exists(servers))
        {
            result = result with { Lines = [.. result.Lines, .. File.ReadLines(servers)] };
            File.Delete(servers);
        }

        if (File.Exists(offers))
        {
            result = result with { Lines = [.. result.Lines, TlsOffer.LineOf(File.ReadAllBytes(offers))] };
            File.Delete(offers);
        }

        return result;
    }

    /// <summary>A unified diff; null: this machine has no diff(1).</summary>
    public string? Diff(string file, string label, byte[] other, string otherLabel)
    {
        if (!File.Exists(DiffProgram))
        {
            return null;
        }

        string copy = Path.Combine(runDirectory, "files.diff");
        try
        {
            AtomicFile.Write(copy, stream => stream.Write(other), AtomicFile.OwnerOnly);
            return Run(DiffProgram, ["-uN", "--label", label, "--label", otherLabel, "--", file, copy], []).Output;
        }
        finally
        {
            File.Delete(copy);
        }
    }

    private CheckResult RunCheck(BalancerSetup setup, string[] variables)
    {
        File.Delete(ListPath);
        var (code, output) = Run(setup.Command[0], [.. setup.Command.Skip(1), "-c", .. setup.Arguments],
            [$"{ReferencedFiles.ListVariable}={ListPath}", .. variables]);
        string? problem = code == 0 ? null : BalancerSetup.Reason(output);
        var files = FileList.Read(ListPath) ?? throw new IOException(problem ?? $"{ListPath} was not written");
        return new(problem, files, output.Split('\n'));
    }

    private (int Code, string Output) Run(string program, IReadOnlyList<string> arguments, string[] variables) =>
        FileWorker.WaitForChild(
            () => BlockingRun.Wait(Path.Combine(runDirectory, "files.out"), program, arguments, variables));
}
