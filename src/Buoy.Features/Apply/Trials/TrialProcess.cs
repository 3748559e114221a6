using System.Text;
using System.Text.Json;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Features.Apply.Trials;

/// <summary>
/// The process that drives candidates. It reads a <see cref="CandidateJob"/>, and writes a
/// <see cref="CandidateReport"/>. So the daemon never holds the sample, and none of its threads changes its namespace.
/// </summary>
internal static class TrialProcess
{
    public const string Subcommand = "trial";

    private const int LimitMs = (Candidate.MaxSeconds + 5) * 1000;

    /// <summary>Starts the process and waits for it. It never throws.</summary>
    /// <param name="environment">That of the candidates, as NAME=VALUE.</param>
    public static CandidateReport Run(CandidateJob job, IReadOnlyList<string> environment)
    {
        try
        {
            return JsonSerializer.Deserialize(Exchange(job, environment), CandidateJson.Default.CandidateReport)!;
        }
        catch (Exception e) when (e is IOException or LinuxException or JsonException)
        {
            return new($"no candidate can run here: {e.Message}") { HasCrashed = IsCrash(e) };
        }
    }

    public static int Serve()
    {
        var job = JsonSerializer.Deserialize(Console.OpenStandardInput(), CandidateJson.Default.CandidateJob)!;
        CandidateReport report;
        try
        {
            report = job.Url is null ? FileTrial.Run(job) : UrlTrial.Run(job);
        }
        catch (Exception e) when (e is IOException or LinuxException or UnauthorizedAccessException)
        {
            report = new(PrintableText.Of(e.Message))
            {
                HasCrashed = IsCrash(e),
                HasFailed = e is CandidateFailureException,
            };
        }

        JsonSerializer.Serialize(Console.OpenStandardOutput(), report, CandidateJson.Default.CandidateReport);
        return 0;
    }

    /// <summary>A shortage of threads passes, so it must not excuse a change from its trial.</summary>
    private static bool IsCrash(Exception e) => e is TrialCrashException || Threads.IsShortage(e.Message);

    private static string Exchange(CandidateJob job, IReadOnlyList<string> environment)
    {
        using var input = Isolation.CreateMemoryFile();
        using var output = Isolation.CreateMemoryFile();
        RandomAccess.Write(input, JsonSerializer.SerializeToUtf8Bytes(job, CandidateJson.Default.CandidateJob), 0);
        int fd = (int)output.DangerousGetHandle();
        string[] command = [CurrentProgram.Path, Subcommand];
        if (ProcessControl.EffectiveUser != 0)
        {
            // Only a process with a single thread may enter a user namespace, and .NET always has several.
            command = ["/usr/bin/env", "unshare", "--user", "--map-root-user", .. command];
        }

        using var process = SpawnedProcess.Start(
            command[0], command[1..], environment, fd, fd, stdin: (int)input.DangerousGetHandle());
        bool isInTime = process.WaitForEnd(LimitMs);
        if (!isInTime && process.Signal(ProcessControl.SigKill))
        {
            process.WaitForEnd(LimitMs);
        }

        var end = process.TryReap();
        byte[] bytes = new byte[RandomAccess.GetLength(output)];
        string text = Encoding.UTF8.GetString(bytes, 0, RandomAccess.Read(output, bytes, 0));
        if (end is { Signalled: false, Code: 0 })
        {
            return text;
        }

        text = Threads.OutputOfChild(end?.Code ?? 0, text);
        string message = text == "" ? "the trial was killed" : PrintableText.Of(text.Split('\n')[0]);
        bool hasCrashed = isInTime && end is { Signalled: true };
        throw hasCrashed ? new TrialCrashException(message) : new IOException(message);
    }
}
