using Buoy.Linux.Files;

namespace Buoy.Cluster.Host;

/// <summary>
/// A file lock that is held while a daemon runs: a second daemon on the same node would take its control socket and
/// fight over its resources. The kernel releases it when the process exits, so it cannot go stale. There is one lock in
/// the run directory and one in the state directory, because the run directory may be removed while a daemon runs.
/// </summary>
internal sealed class NodeLock : IDisposable
{
    /// <summary>
    /// How long to wait for a killed daemon to release the lock, so that whoever restarts it need not wait for its
    /// exit.
    /// </summary>
    private const int ExitWaitMs = 2000;

    private const int PollMs = 10;

    /// <summary>errno(3) of a file that another process has locked.</summary>
    private const int WouldBlock = 11;

    private readonly List<FileStream> _files = [];

    /// <summary>
    /// Takes the locks. Throws an <see cref="IOException"/> that names the process holding them, or the unusable
    /// directory.
    /// </summary>
    public NodeLock(string runDirectory, string? stateDirectory = null)
    {
        try
        {
            string[] directories = stateDirectory is null ? [runDirectory] : [runDirectory, stateDirectory];
            foreach (string directory in directories)
            {
                Make(directory, onlyOwner: directory == stateDirectory);
                _files.Add(Lock(Path.Combine(directory, "cluster.lock"), runDirectory));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _files.ForEach(static f => f.Dispose());

    private static FileStream Lock(string path, string runDirectory)
    {
        long until = Environment.TickCount64 + ExitWaitMs;
        while (true)
        {
            try
            {
                // A disk that has become read-only must not keep a daemon from starting again.
                if (Disks.IsReadOnly(path))
                {
                    return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.None);
                }

                return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException e) when (e.HResult == WouldBlock)
            {
                int? owner = OwnerPid(runDirectory);
                if (owner == Environment.ProcessId || Environment.TickCount64 >= until)
                {
                    throw new IOException(
                        $"a cluster daemon{(owner is null ? "" : $" (process {owner})")} runs on this "
                        + $"node already: {path} is locked", e);
                }

                // Poll, because no event signals the release: an exiting daemon removes its pid file before it unlocks.
                Thread.Sleep(PollMs);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw Unusable(Path.GetDirectoryName(path)!, e);
            }
        }
    }

    private static void Make(string directory, bool onlyOwner)
    {
        try
        {
            if (onlyOwner && !Directory.Exists(directory) && !OperatingSystem.IsWindows())
            {
                Directory.CreateDirectory(directory, UnixFileMode.UserRead | UnixFileMode.UserWrite
                    | UnixFileMode.UserExecute);
            }
            else
            {
                Directory.CreateDirectory(directory);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unusable(directory, e);
        }
    }

    private static IOException Unusable(string directory, Exception e) =>
        new($"cannot write to the directory {directory}, which the daemon needs: {e.Message}", e);

    private static int? OwnerPid(string runDirectory)
    {
        try
        {
            string text = File.ReadAllText(Path.Combine(runDirectory, "cluster.pid"));
            if (int.TryParse(text, out int pid) && pid > 0)
            {
                return pid;
            }

            return null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
