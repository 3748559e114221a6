using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Cluster;

/// <summary>
/// Reads and writes a local settings file of the daemon. Errors are thrown as <see cref="CibException"/>.
/// </summary>
internal static class SettingsFile
{
    public static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CibException(ExitCode.Error, File.Exists(path) ? $"{path}: {e.Message}" : $"{path} not found");
        }
    }

    /// <summary>
    /// Replaces the file atomically, so that the daemon never reads a partial one. Its mode and any symlink to it are
    /// kept.
    /// </summary>
    public static void Write(string path, string text)
    {
        try
        {
            bool exists = File.Exists(path);
            path = (exists ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null) ?? path;
            AtomicFile.Write(path, flush: true, fill: fresh =>
            {
                if (exists)
                {
                    File.SetUnixFileMode(fresh.SafeFileHandle, File.GetUnixFileMode(path));
                }

                fresh.Write(System.Text.Encoding.UTF8.GetBytes(text));
            });
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CibException(ExitCode.Error, $"{path} is not changed: {e.Message}");
        }
    }
}
