namespace Buoy.Http.Http2;

/// <summary>What the statistics tell of a connection's frames.</summary>
public struct Http2Counts
{
    public int Headers;
    public int Data;
    public int Settings;
    public int Resets;
    public int GoAways;
    public int ConnectionErrors;
    public int StreamErrors;
}
