using System.Diagnostics;
using System.Globalization;
using Buoy.Linux.Processes;

namespace Buoy.Features.Demo.Lab;

/// <summary>The exit status and the output of a command.</summary>
internal sealed record LabResult(int Status, string Output, string Errors)
{
    /// <summary>
    /// Returns this result if the status is 0. Otherwise throws an exception that contains the output.
    /// </summary>
    public LabResult Require(string what)
    {
        if (Status != 0)
        {
            throw new LabException($"{what}: status {Status}\n{Output}{Errors}");
        }

        return this;
    }
}

/// <summary>The lab could not do what was asked.</summary>
internal sealed class LabException(string message) : Exception(message);

/// <summary>Runs programs for the lab.</summary>
internal static class LabProcess
{
    /// <summary>Runs a command until it exits, and returns its status and output.</summary>
    public static LabResult Run(IEnumerable<string> command, string? input = null, int timeoutMs = 120_000)
    {
        var (status, output, errors) = ShortCommand.Run(command, input, timeoutMs);
        return new LabResult(status, output, errors);
    }

    /// <summary>Starts a program with all three streams redirected.</summary>
    public static Process Start(IEnumerable<string> command, bool redirectInput)
    {
        var words = command.ToArray();
        var info = new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = redirectInput,
            UseShellExecute = false,
        };
        return Process.Start(info) ?? throw new LabException($"cannot start {words[0]}");
    }

    /// <summary>Resident memory (VmRSS) in the text of a process's <c>/proc/PID/status</c>, kB.</summary>
    public static long Resident(IEnumerable<string> status) => long.Parse(
        status.First(l => l.StartsWith("VmRSS:", StringComparison.Ordinal))[6..].Replace("kB", "",
            StringComparison.Ordinal),
        CultureInfo.InvariantCulture);
}
