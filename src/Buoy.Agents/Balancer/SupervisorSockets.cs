using Buoy.Linux.Sockets;

namespace Buoy.Agents.Balancer;

/// <summary>The sockets on which balancers listen for a daemon: <c>PID.balancer</c> in the run directory.</summary>
internal static class SupervisorSockets
{
    private const string Suffix = ".balancer";
    private const int OwnerOnly = 0x180, Backlog = 64;

    /// <param name="pid">The process's PID, or 0 if it is about to start.</param>
    public static string PathOf(string directory, int pid) => Path.Combine(directory, $"{pid}{Suffix}");

    /// <summary>
    /// Creates the listener that the next process inherits. The sockets of processes that have exited are deleted
    /// first.
    /// </summary>
    public static int Listen(string directory)
    {
        foreach (string stale in Directory.GetFiles(directory, "*" + Suffix)
            .Where(static file => !Directory.Exists($"/proc/{Path.GetFileNameWithoutExtension(file)}")))
        {
            File.Delete(stale);
        }

        string path = PathOf(directory, 0);
        int listener = ControlSocket.ListenUnix(path, Backlog, packets: true);
        if (listener < 0)
        {
            throw new IOException($"cannot listen on {path}: {ControlSocket.ErrorText(-listener)}");
        }

        // Close any connection that was made before the mode was set.
        _ = ControlSocket.ChangeMode(path, OwnerOnly);
        for (int early = ControlSocket.Accept(listener); early >= 0; early = ControlSocket.Accept(listener))
        {
            ControlSocket.Close(early);
        }

        return listener;
    }

    /// <summary>
    /// Renames the new listener after its process's PID. Returns an error message, or null on success.
    /// </summary>
    public static string? Name(string directory, int pid)
    {
        try
        {
            File.Move(PathOf(directory, 0), PathOf(directory, pid), overwrite: true);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }
}
