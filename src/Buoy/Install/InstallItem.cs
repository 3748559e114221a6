namespace Buoy.Install;

/// <summary>What an entry of the list of installed files is.</summary>
internal enum ItemKind
{
    /// <summary>A copy of this program.</summary>
    Program,

    /// <summary>A symbolic link; the text is its target.</summary>
    Link,

    /// <summary>A file that an installation writes and the next one may replace.</summary>
    File,

    /// <summary>
    /// A file below /etc: the machine's owner may change it, so it is written only where it is missing.
    /// </summary>
    Configuration,

    /// <summary>A directory for users' files, logs or state.</summary>
    Folder,
}

/// <summary>One entry of the list of installed files (<see cref="InstallList"/>).</summary>
/// <param name="Path">Its path on the target machine, without any staging directory.</param>
/// <param name="Kind">What it is.</param>
/// <param name="Text">The file's text, or the link's target.</param>
internal sealed record InstallItem(string Path, ItemKind Kind, string Text = "");
