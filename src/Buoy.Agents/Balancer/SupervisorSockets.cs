using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>The sockets on which balancers listen for a daemon: <c>PID.balancer</c> in the run directory.</summary>
internal static class SupervisorSockets
{
    private const string End = ".balancer";
    private const int OwnerOnly = 0x180, Backlog = 64;

    /// <param name="pid">0: the process is about to start.</param>
    public static string PathOf(string directory, int pid) => Path.Combine(directory, $"{pid}{End}");

    /// <summary>The listener that the next process inherits. Sockets of processes that have exited go first.</summary>
    public static int Listen(string directory)
    {
        foreach (string stale in Directory.GetFiles(directory, "*" + End)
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

        // Nobody keeps a connection from before the mode was set.
        _ = ControlSocket.ChangeMode(path, OwnerOnly);
        while (ControlSocket.Accept(listener) is >= 0 and var early)
        {
            ControlSocket.Close(early);
        }

        return listener;
    }

    /// <summary>Gives the new listener its process's name. Returns why it could not, or null.</summary>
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
