namespace Buoy.Control;

/// <summary>The messages that an apply and a reload print about the clients' connections.</summary>
public static class ReloadText
{
    /// <summary>Scripts look for these words.</summary>
    public const string NoneEnded = "no connection was ended";

    public const string Connections =
        NoneEnded + " while in use, but an HTTP client that has paused for over a second must connect again";
}
