using Buoy.Agents;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Features.Floor;

/// <summary>Runs a program from a worker thread of the daemon, which reaps each of its children itself.</summary>
public static class BlockingRun
{
    private const int LimitMs = 30_000, MaxOutput = 64 << 10;

    /// <param name="path">A temporary file for the program's output.</param>
    public static (int Code, string Output) Wait(
        string path, string program, IReadOnlyList<string> arguments, string[] variables)
    {
        using var output = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.ReadWrite, Options = FileOptions.DeleteOnClose,
            Share = FileShare.ReadWrite | FileShare.Delete, UnixCreateMode = AtomicFile.OwnerOnly,
        });
        int fd = output.SafeFileHandle.DangerousGetHandle().ToInt32();
        using var process = SpawnedProcess.Start(
            program, arguments, [.. variables, .. BalancerSetup.Variables], fd, fd);
        bool ended = process.WaitForEnd(LimitMs);
        if (!ended && process.Signal(ProcessControl.SigKill))
        {
            process.WaitForEnd(LimitMs);
        }

        var end = process.TryReap();
        byte[] text = new byte[MaxOutput];
        int length = RandomAccess.Read(output.SafeFileHandle, text, 0);
        if (!ended)
        {
            throw new IOException($"{program} did not end within {LimitMs / 1000} s");
        }

        int exitCode = end is { Signalled: false, Code: var code } ? code : -1;
        string cutOffNote = length == MaxOutput ? $"\n(cut off after {MaxOutput >> 10} KiB)\n" : "";
        string printed = System.Text.Encoding.UTF8.GetString(text, 0, length);
        return (exitCode, Threads.OutputOfChild(exitCode, printed) + cutOffNote);
    }
}
