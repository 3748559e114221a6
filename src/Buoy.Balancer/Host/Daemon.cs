using System.Collections;
using System.Globalization;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>
/// Runs the balancer in the background without fork(2), which a multithreaded program cannot use. The program starts
/// itself again in a new session, and passes a pipe. The child writes its messages to the streams that it inherits, and
/// one byte to the pipe once it listens. Only then does the parent exit with 0.
/// </summary>
internal static class Daemon
{
    /// <summary>The environment variable that passes the pipe's descriptor to the child.</summary>
    public const string Variable = "BUOY_DAEMON_FD";
    private static int _null = -1;

    /// <summary>Whether this is the background process.</summary>
    public static bool IsChild => Environment.GetEnvironmentVariable(Variable) is not null;

    /// <summary>Starts the daemon and waits until it is ready or has failed; returns the exit code.</summary>
    public static int Spawn(IReadOnlyList<string> prefix, IReadOnlyList<string> args, Messages messages)
    {
        var (read, write) = ProcessControl.Pipe();
        var environment = new List<string>();
        foreach (DictionaryEntry entry in Environment.GetEnvironmentVariables())
        {
            if ((string)entry.Key != Variable)
            {
                environment.Add($"{entry.Key}={entry.Value}");
            }
        }

        environment.Add(string.Create(CultureInfo.InvariantCulture, $"{Variable}={write}"));
        int pid;
        try
        {
            pid = ProcessControl.Spawn(CurrentProgram.Path, [.. prefix, .. args], environment, write);
        }
        catch (LinuxException e)
        {
            messages.Write(Severity.Alert, $"[haproxy.main()] Cannot fork. {e.Message}");
            return 1;
        }
        finally
        {
            ProcessControl.Close(write);
        }

        int reply = ProcessControl.ReadByte(read);
        ProcessControl.Close(read);
        if (reply >= 0)
        {
            return 0;
        }

        int code = ProcessControl.WaitFor(pid);
        return code == 0 ? 1 : code;
    }

    /// <summary>In the child, opens /dev/null for <see cref="ChildReady"/> before the chroot hides it.</summary>
    public static void BeforeChroot()
    {
        if (IsChild)
        {
            _null = ProcessControl.OpenNull();
        }
    }

    /// <summary>In the child, detaches from the terminal and then signals the parent that it may exit.</summary>
    public static void ChildReady()
    {
        if (!int.TryParse(Environment.GetEnvironmentVariable(Variable), out int fd))
        {
            return;
        }

        ProcessControl.DetachStandardStreams(_null);
        _ = ProcessControl.WriteByte(fd, (byte)'R');
        ProcessControl.Close(fd);
    }
}
