using System.Diagnostics;

namespace Buoy.Linux.Processes;

/// <summary>The user's editor, on the terminal of this process.</summary>
public static class ExternalEditor
{
    /// <summary>Waits until the user has left the editor, and returns its exit status.</summary>
    /// <param name="command">A command for the shell, as in EDITOR. It may have options.</param>
    public static int Edit(string command, string file)
    {
        using var editor = Process.Start("/bin/sh", ["-c", $"{command} \"$0\"", file]);
        editor.WaitForExit();
        return editor.ExitCode;
    }
}
